# The Kubernetes controllers whose defaults were read in their source code. These are the defaults of the
# programs, and not of their charts. The settings are written as for `--set`. The other keys are:
#
#   image              a pattern for the last parts of the path of its image or executable
#   command            a pattern for its subcommand, if the image has several programs
#   block              a pattern for the API version and the kind of its configuration file
#   preset             the preset of the protocol with its timeout of requests (default: controller-runtime)
#   switch             the flags and variables that turn its election on or off
#   elects_by_default  whether it elects without them (default: true)
#   names              the flags and variables of each setting that has any
#   unit               `s`, if those take bare seconds
#   scales_with        its only timer, to which the others are proportional
#   has_config_file    whether a configuration file can set its timers
#   release_gate       the feature gate that sets ReleaseOnCancel
#   gates_off          the other feature gates of its election, which its defaults assume to be off
#   checks_holder_since  its first release with client-go 0.38, which releases only a Lease that it holds
#   versions           the oldest and the newest release that were read; for others, no default is used.
#                      A library's versions are not those of the images, so they are only in `source`.
#   source             the repository and the files

programs:
  - name: kube-scheduler
    image: kube-scheduler
    block: kubescheduler
    preset: kube-scheduler
    gates_off: [CoordinatedLeaderElection]
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    has_config_file: true
    checks_holder_since: "1.38"
    versions: ["1.24", "1.38"]
    source: kubernetes/kubernetes, cmd/kube-scheduler/app/options/options.go,
      pkg/scheduler/apis/config/v1/defaults.go

  - name: kube-controller-manager
    image: kube-controller-manager
    block: kubecontrollermanager
    preset: kube-controller-manager
    release_gate: ControllerManagerReleaseLeaderElectionLockOnExit
    gates_off: [CoordinatedLeaderElection, LeaderElectionRecovery]
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    checks_holder_since: "1.38"
    versions: ["1.24", "1.38"]
    source: kubernetes/kubernetes, cmd/kube-controller-manager/app/controllermanager.go

  - name: cloud-controller-manager
    image: (\w+-)*cloud-controller-manager|cloud-provider-\w+
    preset: kube-controller-manager
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    source: kubernetes/cloud-provider 0.32 and 0.38, app/controllermanager.go, config/v1alpha1/defaults.go

  - name: cert-manager
    image: cert-manager-controller
    block: controller\.config\.cert-manager
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 60s
    renew_deadline: 40s
    retry_period: 15s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    has_config_file: true
    versions: ["1.5", "1.21"]
    source: cert-manager/cert-manager, internal/apis/config/shared/v1alpha1/defaults.go,
      cmd/controller/app/controller.go, cmd/controller/app/options/options.go

  - name: cainjector
    image: (cert-manager-)?cainjector
    block: cainjector
    switch: [--leader-elect]
    lease_duration: 60s
    renew_deadline: 40s
    retry_period: 15s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    has_config_file: true
    versions: ["1.6", "1.21"]
    source: cert-manager/cert-manager, internal/apis/config/shared/v1alpha1/defaults.go,
      cmd/cainjector/app/controller.go, cmd/cainjector/app/options/options.go

  - name: CSI sidecar
    image: (csi|(ose-csi-)?external)-(provisioner|attacher|resizer|snapshotter)|(csi-)?(snapshot|external-health-monitor)-controller
    preset: client-go
    switch: [--leader-election]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 5s
    release_on_cancel: false
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    source: kubernetes-csi/csi-lib-utils 0.20 and 0.25, standardflags/flags.go,
      leaderelection/leader_election.go

  - name: Flux
    image: fluxcd[/_-]([\w-]+-controller|source-watcher)
    switch: [--enable-leader-election]
    elects_by_default: false
    lease_duration: 35s
    renew_deadline: 30s
    retry_period: 5s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
      release_on_cancel: [--leader-election-release-on-cancel]
    source: fluxcd/pkg 0.51 and 0.124, runtime/leaderelection/leaderelection.go

  - name: ingress-nginx
    image: ingress-nginx[/_-]controller(-chroot)?
    preset: client-go
    switch: [--disable-leader-election]
    lease_duration: 30s
    renew_deadline: 15s
    retry_period: 7.5s
    release_on_cancel: false
    names:
      lease_duration: [--election-ttl]
    scales_with: lease_duration
    versions: ["1.11", "1.15"]
    source: kubernetes/ingress-nginx, pkg/flags/flags.go, internal/ingress/controller/status.go

  - name: ingress-nginx
    image: ingress-nginx[/_-]controller(-chroot)?
    preset: client-go
    lease_duration: 30s
    renew_deadline: 15s
    retry_period: 7.5s
    release_on_cancel: false
    versions: ["1.0", "1.9"]
    source: kubernetes/ingress-nginx, internal/ingress/controller/status.go

  - name: kube-vip
    image: kube-vip(-iptables)?
    preset: client-go
    switch: [--leaderElection, vip_leaderelection]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leaseDuration, vip_leaseduration]
      renew_deadline: [--leaseRenewDuration, vip_renewdeadline]
      retry_period: [--leaseRetry, vip_retryperiod]
    unit: s
    versions: ["1.1", "1.2"]
    source: kube-vip/kube-vip, cmd/kube-vip.go, pkg/election/election.go, pkg/kubevip/config_envvar.go,
      pkg/k8s/client.go

  - name: kube-vip
    image: kube-vip(-iptables)?
    preset: client-go
    switch: [--leaderElection, vip_leaderelection]
    elects_by_default: false
    lease_duration: 5s
    renew_deadline: 3s
    retry_period: 1s
    release_on_cancel: true
    names:
      lease_duration: [--leaseDuration, vip_leaseduration]
      renew_deadline: [--leaseRenewDuration, vip_renewdeadline]
      retry_period: [--leaseRetry, vip_retryperiod]
    unit: s
    versions: ["0.8", "1.0"]
    source: kube-vip/kube-vip, cmd/kube-vip.go, pkg/election/election.go, pkg/kubevip/config_envvar.go,
      pkg/k8s/client.go

  - name: karmada-scheduler
    image: karmada-scheduler
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.12", "1.18"]
    source: karmada-io/karmada, cmd/scheduler/app/options/options.go, cmd/scheduler/app/scheduler.go

  - name: Crossplane
    image: crossplane
    command: (core|start)?
    switch: [--leader-election, LEADER_ELECTION]
    elects_by_default: false
    lease_duration: 60s
    renew_deadline: 50s
    retry_period: 2s
    release_on_cancel: true
    versions: ["1.18", "2.4"]
    source: crossplane/crossplane, cmd/crossplane/core/core.go

  - name: Crossplane RBAC manager
    image: crossplane
    command: rbac
    switch: [--leader-election, LEADER_ELECTION]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["1.18", "2.4"]
    source: crossplane/crossplane, cmd/crossplane/rbac/rbac.go

  - name: Karpenter
    image: karpenter[/_-]controller
    switch: [--disable-leader-election, DISABLE_LEADER_ELECTION]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    versions: ["1.1", "1.15"]
    source: kubernetes-sigs/karpenter, pkg/operator/operator.go, pkg/operator/options/options.go

  - name: KEDA
    image: keda
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [KEDA_OPERATOR_LEADER_ELECTION_LEASE_DURATION]
      renew_deadline: [KEDA_OPERATOR_LEADER_ELECTION_RENEW_DEADLINE]
      retry_period: [KEDA_OPERATOR_LEADER_ELECTION_RETRY_PERIOD]
    versions: ["2.16", "2.21"]
    source: kedacore/keda, cmd/operator/main.go

  - name: cluster-autoscaler
    image: cluster-autoscaler
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.31", "1.36"]
    source: kubernetes/autoscaler, cluster-autoscaler/main.go

  - name: VPA recommender
    image: vpa-recommender
    preset: client-go
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.2", "1.8"]
    source: kubernetes/autoscaler, vertical-pod-autoscaler/pkg/recommender/main.go

  - name: VPA updater
    image: vpa-updater
    preset: client-go
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.2", "1.8"]
    source: kubernetes/autoscaler, vertical-pod-autoscaler/pkg/updater/main.go

  - name: descheduler
    image: descheduler
    preset: client-go
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 137s
    renew_deadline: 107s
    retry_period: 26s
    release_on_cancel: true
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["0.31", "0.36"]
    source: kubernetes-sigs/descheduler, cmd/descheduler/app/options/options.go,
      pkg/descheduler/leaderelection.go, pkg/descheduler/descheduler.go

  - name: external-secrets
    image: external-secrets
    command: (?!webhook|certcontroller).*
    switch: [--enable-leader-election]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    versions: ["0.11", "2.9"]
    source: external-secrets/external-secrets, cmd/controller/root.go

  - name: external-secrets cert controller
    image: external-secrets
    command: certcontroller
    switch: [--enable-leader-election]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["0.11", "2.9"]
    source: external-secrets/external-secrets, cmd/controller/certcontroller.go

  - name: AWS Load Balancer Controller
    image: aws-load-balancer-controller
    switch: [--enable-leader-election]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["2.11", "3.5"]
    source: kubernetes-sigs/aws-load-balancer-controller, pkg/config/runtime_config.go

  - name: Argo Workflows
    image: (argoproj-|argo-)?workflow-controller
    preset: client-go
    switch: [LEADER_ELECTION_DISABLE]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 5s
    release_on_cancel: false
    names:
      lease_duration: [LEADER_ELECTION_LEASE_DURATION]
      renew_deadline: [LEADER_ELECTION_RENEW_DEADLINE]
      retry_period: [LEADER_ELECTION_RETRY_PERIOD]
    versions: ["3.6", "4.0"]
    source: argoproj/argo-workflows, cmd/workflow-controller/main.go

  - name: Argo Rollouts
    image: argo-rollouts
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    versions: ["1.7", "1.10"]
    source: argoproj/argo-rollouts, cmd/rollouts-controller/main.go, controller/controller.go

  - name: Kyverno
    image: kyverno([/_-](background|cleanup|reports)-controller)?
    preset: client-go
    lease_duration: 12s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      retry_period: [--leaderElectionRetryPeriod]
    scales_with: retry_period
    versions: ["1.13", "1.19"]
    source: kyverno/kyverno, pkg/leaderelection/leaderelection.go, cmd/internal/flag.go, cmd/internal/setup.go

  - name: Cilium operator
    image: cilium[/_-]operator(-(generic|aws|azure|alibabacloud))?
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration, CILIUM_LEADER_ELECTION_LEASE_DURATION]
      renew_deadline: [--leader-election-renew-deadline, CILIUM_LEADER_ELECTION_RENEW_DEADLINE]
      retry_period: [--leader-election-retry-period, CILIUM_LEADER_ELECTION_RETRY_PERIOD]
    has_config_file: true
    versions: ["1.16", "1.20"]
    source: cilium/cilium, operator/cmd/leader_election.go, operator/cmd/root.go

  - name: Cluster API
    image: cluster-api-controller
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.9", "1.14"]
    source: kubernetes-sigs/cluster-api, core/main.go

  - name: Cluster API kubeadm bootstrap
    image: kubeadm-bootstrap-controller
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.9", "1.14"]
    source: kubernetes-sigs/cluster-api, bootstrap/kubeadm/main.go

  - name: Cluster API kubeadm control plane
    image: kubeadm-control-plane-controller
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 60s
    renew_deadline: 40s
    retry_period: 5s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.9", "1.14"]
    source: kubernetes-sigs/cluster-api, controlplane/kubeadm/main.go

  - name: CloudNativePG
    image: cloudnative-pg
    command: controller
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-lease-duration]
      renew_deadline: [--leader-renew-deadline]
    unit: s
    versions: ["1.25", "1.30"]
    source: cloudnative-pg/cloudnative-pg, internal/cmd/manager/controller/cmd.go,
      internal/cmd/manager/controller/controller.go

  - name: ECK
    image: eck-operator
    command: manager
    switch: [--enable-leader-election, ENABLE_LEADER_ELECTION]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["2.16", "3.5"]
    source: elastic/cloud-on-k8s, cmd/manager/main.go, pkg/controller/common/operator/flags.go

  - name: Kueue
    image: kueue
    block: config\.kueue
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    has_config_file: true
    versions: ["0.10", "0.17"]
    source: kubernetes-sigs/kueue, apis/config/v1beta2/defaults.go, pkg/config/config.go

  - name: Volcano scheduler
    image: vc-scheduler
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.10", "1.14"]
    source: volcano-sh/volcano, pkg/util/util.go, cmd/scheduler/main.go, cmd/scheduler/app/server.go

  - name: Volcano controller-manager
    image: vc-controller-manager
    preset: client-go
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
      retry_period: [--leader-elect-retry-period]
    versions: ["1.10", "1.14"]
    source: volcano-sh/volcano, pkg/util/util.go, cmd/controller-manager/main.go,
      cmd/controller-manager/app/server.go

  - name: Envoy Gateway
    image: envoyproxy[/_-]gateway
    command: server?
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    has_config_file: true
    versions: ["1.2", "1.10"]
    source: envoyproxy/gateway, api/v1alpha1/envoygateway_helpers.go,
      internal/provider/kubernetes/kubernetes.go

  - name: Contour
    image: contour
    command: serve
    switch: [--disable-leader-election]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    versions: ["1.30", "1.33"]
    source: projectcontour/contour, cmd/contour/serve.go

  - name: Contour gateway provisioner
    image: contour
    command: gateway-provisioner
    switch: [--enable-leader-election]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    versions: ["1.30", "1.33"]
    source: projectcontour/contour, cmd/contour/gatewayprovisioner.go

  - name: OpenTelemetry operator
    image: opentelemetry-operator
    command: (?!webhook-server).*
    switch: [--enable-leader-election, ENABLE_LEADER_ELECTION]
    elects_by_default: false
    lease_duration: 137s
    renew_deadline: 107s
    retry_period: 26s
    release_on_cancel: true
    versions: ["0.115", "0.165"]
    source: open-telemetry/opentelemetry-operator, internal/operator/setup.go, internal/config/cli.go,
      internal/config/env.go

  - name: RabbitMQ cluster operator
    image: rabbitmq(operator)?[/_-]cluster-operator
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [LEASE_DURATION]
      renew_deadline: [RENEW_DEADLINE]
      retry_period: [RETRY_PERIOD]
    unit: s
    versions: ["2.12", "2.22"]
    source: rabbitmq/cluster-operator, cmd/main.go

  - name: Tigera operator
    image: tigera[/_-]operator
    switch: [--enable-leader-election]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    versions: ["1.36", "1.44"]
    source: tigera/operator, cmd/main.go

  - name: Spark operator controller
    image: spark-operator[/_-]controller|kubeflow[/_-]spark-operator
    command: controller
    switch: [--leader-election]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
      retry_period: [--leader-election-retry-period]
    versions: ["2.4", "2.6"]
    source: kubeflow/spark-operator, cmd/operator/controller/start.go

  - name: KubeRay
    image: kuberay[/_-]operator
    switch: [--enable-leader-election]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["1.2", "1.8"]
    source: ray-project/kuberay, ray-operator/main.go, ray-operator/apis/config/v1alpha1/defaults.go

  - name: trust-manager
    image: trust-manager
    switch: [--leader-elect]
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: true
    names:
      lease_duration: [--leader-election-lease-duration]
      renew_deadline: [--leader-election-renew-deadline]
    versions: ["0.14", "0.25"]
    source: cert-manager/trust-manager, cmd/trust-manager/app/options/options.go, cmd/trust-manager/app/app.go

  - name: VictoriaMetrics operator
    image: victoriametrics[/_-]operator
    switch: [--leader-elect]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    names:
      lease_duration: [--leader-elect-lease-duration]
      renew_deadline: [--leader-elect-renew-deadline]
    versions: ["0.51", "0.74"]
    source: VictoriaMetrics/operator, internal/manager/manager.go

  - name: Grafana operator
    image: grafana-operator
    switch: [--leader-elect, ENABLE_LEADER_ELECTION]
    elects_by_default: false
    lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    versions: ["5.15", "5.24"]
    source: grafana/grafana-operator, main.go

  # The defaults of `check kubernetes`. The timers are never used for a program in a manifest.
  - lease_duration: 15s
    renew_deadline: 10s
    retry_period: 2s
    release_on_cancel: false
    source: kubernetes-sigs/controller-runtime 0.19 and 0.25, pkg/manager/internal.go
