#!/usr/bin/env bash
# setup.sh server N | witness | client - gives a host of "systemd.sh servers" what a reader of docs/guides/keepalived.md has already.
# It runs in that host. The client makes the keys in /etc/openvpn/keys, which the servers need.
set -euo pipefail
readonly net=10.97.2
readonly vpn_options='dev tun
ca /etc/openvpn/keys/certificate
cert /etc/openvpn/keys/certificate
key /etc/openvpn/keys/key
tls-crypt /etc/openvpn/keys/secret'

client() {
	mkdir /etc/openvpn/keys
	cd /etc/openvpn/keys
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes -keyout key -out certificate -subj /CN=vpn
	openvpn --genkey secret secret
	printf '%s\n' "$vpn_options" client nobind "remote $net.52" 'connect-retry 1 1' 'server-poll-timeout 1' 'hand-window 5' \
		>/etc/openvpn/client/office.conf
	systemctl start openvpn-client@office
}

witness() {
	printf 'ETCD_%s_CLIENT_URLS=http://%s.3:2379\n' LISTEN $net ADVERTISE $net >/etc/default/etcd
	systemctl enable --now etcd
}

# systemd-sysctl is masked on these hosts. This unit applies only the settings of the host's own network.
set_up_sysctl() {
	echo 'net.ipv4.ip_nonlocal_bind = 1' >/etc/sysctl.d/nginx.conf
	cat >/etc/systemd/system/network-sysctl.service <<-UNIT
		[Unit]
		Before=nginx.service gale-lb.service
		[Service]
		Type=oneshot
		ExecStart=/lib/systemd/systemd-sysctl --prefix=net.ipv4.ip_nonlocal_bind --prefix=net.ipv4.conf.all
		[Install]
		WantedBy=multi-user.target
	UNIT
	systemctl enable --now network-sysctl
}

set_up_nginx() { # 10.8.0.1 is the server's end of the VPN
	cat >/etc/nginx/nginx.conf <<-CONF
		pid /run/nginx.pid;
		events { }
		http { access_log off; server { listen $net.50:80; listen 10.8.0.1:80; return 200 "$HOSTNAME \$remote_addr"; } }
	CONF
	systemctl enable --now nginx
}

set_up_dnsmasq() {
	systemctl enable --now docker
	{ ldd /usr/sbin/dnsmasq | grep -o '/[^ ]*' && printf '%s\n' /usr/sbin/dnsmasq /etc/{passwd,group}; } | tar -chT - | docker import - dns
	docker run --detach --name dns --restart always --pull never -p 53:53/udp dns \
		/usr/sbin/dnsmasq --no-daemon --no-resolv --log-queries "--txt-record=machine.test,$HOSTNAME"
}

set_up_openvpn() {
	printf '%s\n' "$vpn_options" "local $net.52" 'dh none' 'server 10.8.0.0 255.255.255.0' 'topology subnet' 'keepalive 1 4' \
		>/etc/openvpn/server/office.conf
}

set_up_patroni() { # N
	cat >/etc/patroni/config.yml <<-YAML
		scope: guide
		name: $HOSTNAME
		restapi: {listen: "$net.$1:8008", connect_address: "$net.$1:8008"}
		etcd3: {hosts: "$net.3:2379"}
		watchdog: {mode: "off"}
		bootstrap:
		  dcs: {ttl: 20, loop_wait: 2, retry_timeout: 5, postgresql: {use_pg_rewind: true, parameters: {wal_keep_size: 256MB}}}
		  initdb: [{encoding: UTF8}, {locale: C.UTF-8}, data-checksums]
		postgresql:
		  listen: "0.0.0.0:5432"
		  connect_address: "$net.$1:5432"
		  data_dir: /var/lib/postgresql/guide
		  bin_dir: $(echo /usr/lib/postgresql/*/bin)
		  pg_hba: [local all all trust, host all all all trust, host replication all all trust]
		  authentication: {superuser: {username: postgres}, replication: {username: replicator}}
		  parameters: {fsync: "off"}
	YAML
	systemctl enable --now patroni
}

# The checks have the intervals of the guide. A backup takes over after 3.6 advertisements, which is the guide's failover_time.
instance() { # N NAME LAST_BYTE/PREFIX CHECK [LINE...]
	cat <<-CONF
		vrrp_script $2_works {
		    script "$4"
		    interval 1
		    rise 2
		    fall 2
		}
		vrrp_instance $2 {
		    interface eth0
		    version 3
		    advert_int 0.55
		    virtual_router_id ${3%/*}
		    priority $((102 - $1))
		    nopreempt
		    virtual_ipaddress {
		        $net.$3
		    }
		    track_script {
		        $2_works
		    }
		$(printf '    %s\n' "${@:5}")
		}
	CONF
}

set_up_keepalived() { # N
	cat >/etc/keepalived/vpn <<-'SCRIPT'
		#!/bin/sh
		case $1 in
		start) systemctl start openvpn-server@office; touch /run/keepalived-vpn ;;
		stop) rm -f /run/keepalived-vpn; systemctl stop openvpn-server@office ;;
		check) [ ! -e /run/keepalived-vpn ] || systemctl -q is-active openvpn-server@office ;;
		esac
	SCRIPT
	chmod +x /etc/keepalived/vpn
	{
		printf 'global_defs {\n    script_user root\n    enable_script_security\n}\n'
		instance "$1" web 50/24 '/usr/bin/systemctl -q is-active nginx'
		instance "$1" dns 51/32 '/usr/bin/pgrep -x dnsmasq'
		instance "$1" vpn 52/24 '/etc/keepalived/vpn check' \
			'notify_master "/etc/keepalived/vpn start"' notify_{backup,fault}' "/etc/keepalived/vpn stop"'
		instance "$1" db 53/32 "/usr/bin/curl -fs http://$net.$1:8008/primary"
	} >/etc/keepalived/keepalived.conf
	systemctl enable --now keepalived
}

server() { # N
	set_up_sysctl
	set_up_patroni "$1"
	set_up_nginx
	set_up_dnsmasq
	set_up_openvpn
	set_up_keepalived "$1"
}

"$@"
