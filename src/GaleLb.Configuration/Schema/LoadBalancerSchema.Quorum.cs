using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Quorum
    {
        public static readonly ConfigurationSection<LoadBalancerQuorumOptions> Section = new("load_balancer_quorum",
            "The Raft cluster of the replicas.")
        {
            RemovedKeys = ["consensus"],
        };

        public static readonly ConfigurationKey<bool> EnforceSingleConfiguration = Section.Key("enforce_single_configuration",
            ValueKinds.Boolean, "false", (o, v) => o with { EnforceSingleConfiguration = v },
            "Whether replicas with different settings are rejected. This applies to the keys that they compare. If false, the "
            + "settings in the cluster's log apply, and `galectl status` shows the differences.");

        public static readonly ConfigurationKey<bool> IsWitness = Section.Key("role",
            LoadBalancerKinds.IsWitness, "\"balancer\"", (o, v) => o with { IsWitness = v },
            "Part of this replica in the cluster. \"balancer\": it forwards packets and votes. \"witness\": it only votes, and needs no "
            + "public "
            + "interface. A node can run on the same machine (docs/operations/witness.md).");

        public static readonly ConfigurationKey<ImmutableArray<ReplicaAddress>> Addresses = Section.Key("addresses",
            ValueKinds.ListOf(NetworkKinds.Replica, "a list such as [{ ip = \"192.168.1.2\", port = 9090 }]", mayBeEmpty: false), null,
            (o, v) => o with { Addresses = v },
            "Addresses of all replicas, including this one. Only the first start of a cluster takes its members from the list. Later, "
            + "`galectl cluster` adds and removes them. An entry can also have `source_addresses` and `role` of its replica, so that "
            + "all replicas can have the same file.");

        public static readonly ConfigurationKey<bool> JoinsOnly = Section.Key("join_only", ValueKinds.Boolean, "false",
            (o, v) => o with { JoinsOnly = v },
            "Whether this replica never creates a cluster. With an empty data_directory, it waits for `galectl cluster add`. Set it on "
            + "replicas that you add (docs/operations/maintenance.md). It has no effect on a member, and can stay in the file.");

        public static readonly ConfigurationKey<bool> AutoJoin = Section.Key("auto_join", ValueKinds.Boolean, "false",
            (o, v) => o with { AutoJoin = v },
            "Whether an empty replica that the leader's file lists becomes a voter by itself, also in place of a lost member. It needs "
            + "cluster_key or certificates (docs/operations/maintenance.md).");

        public static readonly ConfigurationKey<bool> MachineOnly = Section.Key("machine_only", ValueKinds.Boolean, "false",
            (o, v) => v ? o with { IsMachineOnly = true, JoinsOnly = true, AutoJoin = true } : o,
            "Whether this file has only the keys of this machine, as `galectl init` and `galectl join` write it. addresses then lists "
            + "only this replica, and services, nodes, pools and health settings come from `galectl apply`. It implies join_only and "
            + "auto_join, and needs cluster_key (docs/operations/joining.md).");

        public static readonly ConfigurationKey<bool> AutoReload = Section.Key("auto_reload", ValueKinds.Boolean, "false",
            (o, v) => o with { AutoReload = v },
            "Whether this replica reloads its file when the file changes, and at its start unless the file is an earlier one. Replace the "
            + "file by renaming, because half a file can remove services.");

        public static readonly ConfigurationKey<string> DataDirectory = Section.Key("data_directory", TextKinds.DirectoryPath,
            "\"/var/lib/gale-lb\"", (o, v) => o with { DataDirectory = v }, "Directory of the Raft log, the snapshots and the member id.");

        public static readonly ConfigurationKey<TimeSpan> FailoverTime = Section.Key("failover_time",
            ValueKinds.Duration("200ms", "10s"), "\"550ms\"", (o, v) => o with { FailoverTime = State.Addresses.FailoverTime.Of(v) },
            "Usual time until another replica has the addresses of a failed one. Leases follow from it, and so do election_timeout "
            + "and heartbeat_interval unless you set them. If the replicas have different values, the longest one applies "
            + "(docs/operations/failover.md).");

        public static readonly ConfigurationKey<TimeSpan> ElectionTimeout = Section.Key("election_timeout",
            ValueKinds.Duration("50ms", "1m"), "\"300ms\"", (o, v) => o with { ElectionTimeout = v },
            "Time without a message from the leader after which a replica starts an election. Each replica adds a random time of up "
            + "to the same length. Without this key, the first attempt begins after a little more than a third of failover_time if "
            + "addresses move (failover) and lease_reads is false.");

        public static readonly ConfigurationKey<TimeSpan> HeartbeatInterval = Section.Key("heartbeat_interval",
            ValueKinds.Duration("5ms", "10s"), "\"50ms\"", (o, v) => o with { HeartbeatInterval = v },
            "Interval between heartbeats of the leader. At most a third of election_timeout. Without this key, an idle leader leaves out "
            + "every second one if election_timeout is at least \"300ms\" and no addresses move (failover).");

        public static readonly ConfigurationKey<bool> LeaseReads = Section.Key("lease_reads", ValueKinds.Boolean, "false",
            (o, v) => o with { LeaseReads = v },
            "Whether the leader answers reads without asking other replicas first. This is safe only if clocks run at the same speed "
            + "to within 10 %. A paused or migrated virtual machine violates that. Use the same value and the same election_timeout on "
            + "all replicas. Set this to false before you change election_timeout.");
    }

    public static class Security
    {
        public static readonly ConfigurationSection<LoadBalancerSecurityOptions> Section = new("security",
            "Access to the control ports. `--check-config` reads only the files in secrets_directory that checks name.");

        public static readonly ConfigurationKey<string?> ClusterKey = Section.Key("cluster_key", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { ClusterKeyFile = v },
            "File that `galectl key create` has made, the same on all replicas. It turns on TLS and tokens "
            + "(docs/operations/security.md).");

        public static readonly ConfigurationKey<string?> FormerClusterKey = Section.Key("former_cluster_key", TextKinds.OptionalFilePath,
            "none", (o, v) => o with { FormerClusterKeyFile = v },
            "File with the key that cluster_key replaces. That key and its tokens work until `galectl security finish`.");

        public static readonly ConfigurationKey<bool> AcceptPlain = Section.Key("accept_plain", ValueKinds.Boolean, "false",
            (o, v) => o with { AcceptsPlain = v },
            "Also takes and makes calls without TLS until `galectl security finish`, so that a running cluster can become secure.");

        public static readonly ConfigurationKey<string?> Ca = Section.Key("ca", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { CaFile = v },
            "File with the certificates of the authority (PEM). Together with certificate and key, it turns on mutual TLS for "
            + "replicas, nodes and REST. REST on loopback stays without TLS. gale-lb reads all three files again when they change.");

        public static readonly ConfigurationKey<string?> Certificate = Section.Key("certificate", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { CertificateFile = v }, "File with the certificate of this replica (PEM).");

        public static readonly ConfigurationKey<string?> PrivateKey = Section.Key("key", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { KeyFile = v }, "File with the private key of the certificate (PEM).");

        public static readonly ConfigurationKey<string?> ApiTokenFile = Section.Key("api_token_file", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { ApiTokenFile = v },
            "File with the bearer tokens of the REST API, one per line. `read TOKEN` allows read requests, `order TOKEN` or `TOKEN` "
            + "alone also allows changes, and `group:NAME TOKEN` those of one group. "
            + "Before such a token, `pools:A,B` limits the group to addresses of these pools, `nodes:NETWORK,NETWORK` to nodes in these "
            + "networks, and `allow:local` allows loopback and link-local targets. "
            + "`#` starts a comment. Without this key and cluster_key, only root and the group gale-admin on a replica can make changes.");

        public static readonly ConfigurationKey<string?> NodeTokenFile = Section.Key("node_token_file", TextKinds.OptionalFilePath, "none",
            (o, v) => o with { NodeTokenFile = v },
            "File with the bearer tokens of nodes, one per line. A node needs one of them. `#` starts a comment.");

        public static readonly ConfigurationKey<string> SecretsDirectory = Section.Key("secrets_directory", TextKinds.DirectoryPath,
            "\"/etc/gale-lb/secrets\"", (o, v) => o with { SecretsDirectory = v },
            "Directory with the passwords and certificates of health checks (docs/operations/checks.md). Checks read no other files.");

        public static readonly ConfigurationKey<ImmutableArray<IPNetwork>> AllowedNodes = Section.Key("allowed_nodes",
            ValueKinds.ListOf(NetworkKinds.Network, "a list of networks such as [\"10.0.0.0/8\"]"), "[]",
            (o, v) => o with { AllowedNodes = v },
            "Networks from which nodes can connect. Empty: all networks if nodes need certificates, otherwise the subnets of the "
            + "private interface.");
    }
}
