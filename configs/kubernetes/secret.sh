#!/bin/sh
# Prints the Secret "galelb" with new certificates and tokens, for galelb.yaml or the chart's value existingSecret.
set -eu
case ${1:--} in
-*)
	echo "usage: secret.sh ADDRESS... | kubectl -n kube-system create -f -" >&2
	echo "The addresses are those of the replicas' nodes, and of nodes that may replace one." >&2
	exit 2
	;;
esac
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
cd "$work"

certificate() { # NAME OPTION...
	name=$1
	shift
	said=$(openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 36500 -keyout "$name.key" -out "$name.crt" "$@" 2>&1) ||
		{ printf 'secret.sh: expected IP addresses and OpenSSL 3; openssl says:\n%s\n' "$said" >&2 && exit 1; }
}
addresses=$(printf ',IP:%s' "$@")
certificate ca -subj /CN=GaleLB -addext keyUsage=critical,keyCertSign
certificate tls -subj '/CN=GaleLB replicas' -CA ca.crt -CAkey ca.key -addext basicConstraints=CA:FALSE \
	-addext extendedKeyUsage=serverAuth,clientAuth -addext "subjectAltName=${addresses#,}"
order=$(openssl rand -hex 20)
read=$(openssl rand -hex 20)
kube=$(openssl rand -hex 20)
installation=$(openssl rand -hex 6)
printf 'order %s\nread %s\ngroup:kubernetes %s\n' "$order" "$read" "$kube" >api-tokens
printf %s "$read" >read-token
printf %s "$kube" >kube-token
printf %s "$installation" >installation

printf 'apiVersion: v1\nkind: Secret\nmetadata:\n  name: galelb\ndata:\n'
for file in *; do
	printf '  %s: "%s"\n' "$file" "$(openssl base64 -A -in "$file")"
done
