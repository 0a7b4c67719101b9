---
# The Kubernetes clusters whose Services the replicas serve, by the name of their instance and group:
#
#   gale_kube_clusters:
#     prod:
#       kubeconfig_file: "{{ inventory_dir }}/prod.kubeconfig"   # a file on this machine; or kubeconfig: the text, from a vault
#       token: "{{ vault_prod_token }}"                          # or token_file; only if the replicas have API tokens
#       settings: {pools: [public], without_class: true}         # other keys of docs/reference/configuration.md
#     old:
#       state: absent                                            # stops the instance and removes its files
#
# The kubeconfig must name no other files; configs/kubernetes/kubeconfig.sh prints such a one.
gale_kube_clusters: {}

# How long an instance may take until it watches its cluster. With 0, the playbook does not wait for that.
kube_watching_seconds: 60
