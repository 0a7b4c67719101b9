#!/bin/sh
# Prints a kubeconfig for the account of rbac.yaml, in the cluster of kubectl's current context.
set -eu
case $#:${1:-} in
0: | 1:https://*) ;;
*)
	echo "usage: kubeconfig.sh [https://HOST:PORT] >FILE" >&2
	echo "The address replaces that of kubectl, if the replicas reach the API server by another one." >&2
	exit 2
	;;
esac

cluster() { kubectl config view --minify --flatten -o "jsonpath={.clusters[0].cluster.$1}"; }
server=${1:-$(cluster server)}
authority=$(cluster certificate-authority-data)
name=$(cluster tls-server-name)
insecure=$(cluster insecure-skip-tls-verify)
case $server in
*//127.* | *//localhost* | *//0.0.0.0* | *'//[::1]'*)
	echo "kubeconfig.sh: warning: other machines cannot reach $server; pass the address that the replicas use" >&2
	;;
esac

# The controller manager writes the token shortly after the Secret is created.
for _ in $(seq 30); do
	token=$(kubectl --namespace kube-system get secret galelb-token -o 'jsonpath={.data.token}')
	[ -z "$token" ] || break
	sleep 1
done
[ -n "$token" ] || { echo "kubeconfig.sh: the Secret galelb-token has no token; is kube-controller-manager running?" >&2 && exit 1; }

cat <<KUBECONFIG
apiVersion: v1
kind: Config
current-context: galelb
contexts:
  - name: galelb
    context: {cluster: galelb, user: galelb}
clusters:
  - name: galelb
    cluster:
      server: "$server"${authority:+
      certificate-authority-data: $authority}${name:+
      tls-server-name: $name}${insecure:+
      insecure-skip-tls-verify: $insecure}
users:
  - name: galelb
    user:
      token: $(printf %s "$token" | base64 -d)
KUBECONFIG
