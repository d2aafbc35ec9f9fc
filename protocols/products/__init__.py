"""Models of products, such as etcd, Consul and Kubernetes. The registry imports each only on request."""
