"""The specification of the protocol `kubernetes`, and its presets."""

from protocols.api import (
    SECOND,
    Preset,
    ProtocolSpec,
    Setting,
)
from protocols.lease.base import (
    contender_role,
    server_role,
)
from protocols.products.kubernetes.contender import LeaderElector
from protocols.products.kubernetes.parameters import (
    KubernetesParameters,
    assume,
    check,
    derive_timers,
    notices,
    rules,
)
from protocols.products.kubernetes.server import ApiServer


def _preset(
    name: str,
    summary: str,
    release: str,
    files: str,
    timers: tuple[int, int, int],
    rule: str,
    releases_lease: bool,
    fixed: tuple[str, ...] = (),
) -> Preset:
    names = "lease_duration", "renew_deadline", "retry_period"
    values: dict[str, object] = {key: length * SECOND for key, length in zip(names, timers, strict=True)}
    values |= {"timeout_rule": rule, "release_on_cancel": releases_lease}
    settings = {key: Setting(value, f"{release}: {files}") for key, value in values.items()}
    return Preset(name, summary, settings, release, fixed)


_LIBRARY_GO = "openshift/library-go of October 2026"
_LIBRARY_GO_FILES = "pkg/config/leaderelection and controllercmd/builder.go"

PRESETS = (
    _preset(
        "controller-runtime", "Operators built with controller-runtime, Kubebuilder or the Operator SDK",
        "controller-runtime 0.25", "pkg/manager/internal.go and pkg/leaderelection",
        (15, 10, 2), "half-renew-deadline", False,
    ),
    _preset(
        "kube-controller-manager", "kube-controller-manager, which does not release its Lease on SIGTERM",
        "Kubernetes 1.37", "cmd/kube-controller-manager/app and resourcelock.NewFromKubeconfig",
        (15, 10, 2), "half-renew-deadline", False,
    ),
    _preset(
        "kube-scheduler",
        "kube-scheduler, which releases its Lease on SIGTERM; for 1.38, set release_checks_holder",
        "Kubernetes 1.37", "cmd/kube-scheduler/app/options and resourcelock.NewFromKubeconfig",
        (15, 10, 2), "half-renew-deadline", True, fixed=("release_on_cancel",),
    ),
    _preset(
        "client-go", "The example program of client-go; the library itself has no defaults",
        "client-go 0.37", "examples/leader-election/main.go",
        (60, 15, 5), "none", True,
    ),
    _preset(
        "openshift", "OpenShift's operators", _LIBRARY_GO, _LIBRARY_GO_FILES,
        (137, 107, 26), "renew-deadline", True,
    ),
    _preset(
        "openshift-single-node", "OpenShift's operators on a single-node cluster", _LIBRARY_GO,
        _LIBRARY_GO_FILES,
        (270, 240, 60), "renew-deadline", True,
    ),
)  # fmt: skip

SPEC = ProtocolSpec(
    name="kubernetes",
    deviations_of="kubernetes",
    summary="Kubernetes client-go leaderelection: compare-and-swap on a Lease, timed by local clocks",
    parameters=KubernetesParameters,
    roles=(contender_role(LeaderElector), server_role(ApiServer)),
    check=check,
    derive_timers=derive_timers,
    term_name="transition",
    assumptions=assume,
    exclusive_leadership=True,
    presets=PRESETS,
    rules=rules,
    notices=notices,
    not_modelled=(
        ("servers", "the model has one API server, and `nodes` counts the controller's replicas"),
        ("grace_period", "to model a leader that steps down late, add the delay to renew_deadline"),
    ),
    restart="kubelet",
)
