using System.Text.Json.Serialization;

namespace GaleLb.Api;

/// <summary>The replicated state at a log index. Times are replicated times.</summary>
public sealed record StateDocument
{
    public ulong AppliedIndex { get; set; }

    /// <summary>
    /// The SHA-256 digest of the state's snapshot, which includes events and stored responses. It is equal on all replicas at the same
    /// index.
    /// </summary>
    public string StateDigest { get; set; } = "";
    public string TableDigest { get; set; } = "";

    /// <summary>The replicated time, in ms.</summary>
    public long LogTimeMs { get; set; }
    public uint StateVersion { get; set; }
    public string ClusterId { get; set; } = "";
    public string HashSeed { get; set; } = "";

    /// <summary>The log index of the last change of the settings.</summary>
    public ulong SettingsIndex { get; set; }

    /// <summary>The current settings of [node_health], by key.</summary>
    public IReadOnlyDictionary<string, string> NodeHealth { get; set; } = new Dictionary<string, string>();

    /// <summary>The settings with which every replica's file is compared, by key.</summary>
    public IReadOnlyDictionary<string, string> Baseline { get; set; } = new Dictionary<string, string>();

    /// <summary>The staged settings, which replace the baseline once the files of all voters have them.</summary>
    public IReadOnlyDictionary<string, string>? Staged { get; set; }
    public IReadOnlyList<ServiceStateDocument> Services { get; set; } = [];
    public IReadOnlyList<NodeStateDocument> Nodes { get; set; } = [];
    public IReadOnlyList<RetiredPlaceDocument> RetiredPlaces { get; set; } = [];

    /// <summary>The removed nodes whose connections last.</summary>
    public IReadOnlyList<LingeringPlaceDocument> LingeringPlaces { get; set; } = [];
    public IReadOnlyList<BanStateDocument> Blacklist { get; set; } = [];
    public IReadOnlyList<BlockStateDocument> Blocks { get; set; } = [];
    public IReadOnlyList<EjectionDocument> Ejections { get; set; } = [];

    /// <summary>The number of stored events, which /api/v1/events returns.</summary>
    public int Events { get; set; }
}

public sealed partial record ServiceStateDocument
{
    [KeyField("name")] public string Name { get; set; } = "";
    [KeyField("addresses")] public IReadOnlyList<string> Addresses { get; set; } = [];
    public int Port { get; set; }

    /// <summary>The last port of a range that begins with port; equal to port if the service has no range.</summary>
    public int LastPort { get; set; }

    /// <summary>All ports of a list, which begins with port. Absent if the service has one port or a range.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<int>? Ports { get; set; }
    [KeyField("protocol")] public string Protocol { get; set; } = "";
    [KeyField("forwarding")] public string Forwarding { get; set; } = "";
    [KeyField("scheduler")] public string Scheduler { get; set; } = "";
    [KeyField("hash")] public string Hash { get; set; } = "";
    public int TargetPort { get; set; }

    /// <summary>Whether target_port was set explicitly. If so, it takes precedence over a node's service_port.</summary>
    public bool TargetPortSet { get; set; }

    /// <summary>Whether nodes get a PROXY protocol header with the client's address.</summary>
    [KeyField("proxy_protocol")] public bool ProxyProtocol { get; set; }
    [KeyField("backup_nodes")] public IReadOnlyList<string> BackupNodes { get; set; } = [];
    [KeyField("min_nodes")] public int MinNodes { get; set; }
    public long SlowStartMs { get; set; }

    /// <summary>How the service is checked on nodes; null for a connection to its port.</summary>
    [KeyField("check")] public CheckFields? Check { get; set; }

    /// <summary>The networks whose clients may use the service; empty for everyone.</summary>
    [KeyField("allow")] public IReadOnlyList<string> Allow { get; set; } = [];

    /// <summary>Null if all of its fields have their defaults.</summary>
    public ServicePolicyDocument? Policy { get; set; }

    /// <summary>The node that the scheduler "first" uses, or the backup node of backup_use "first"; null if there is none.</summary>
    public string? Chosen { get; set; }

    /// <summary>The service's ids in the forwarding table, in the order of its addresses.</summary>
    public IReadOnlyList<int> Ids { get; set; } = [];

    /// <summary>The number of the service's ring; null if it has no nodes.</summary>
    public uint? Ring { get; set; }
    public int Nodes { get; set; }
    public ulong Index { get; set; }
}

public sealed partial record NodeStateDocument
{
    public string Id { get; set; } = "";
    public string Instance { get; set; } = "";

    /// <summary>The node's address. Null, like place and generation, after another node has taken it over.</summary>
    public string? Address { get; set; }

    /// <summary>The node's address in the other IP version. Absent if it has none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? SecondAddress { get; set; }

    /// <summary>The services that have not passed their check at second_address, and send no clients there.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? SecondNotServing { get; set; }

    /// <summary>The node's index in the BPF maps.</summary>
    public int? Place { get; set; }

    /// <summary>Distinguishes successive nodes with the same index.</summary>
    public uint? Generation { get; set; }
    public int Port { get; set; }
    public string State { get; set; } = "";
    public string Phase { get; set; } = "";
    public long PhaseSinceLogMs { get; set; }
    public string? Reason { get; set; }
    public bool Draining { get; set; }
    public long? SuspectSinceLogMs { get; set; }
    public int Weight { get; set; }

    /// <summary>The weight that an operator set; null if the weight that the node reports applies.</summary>
    public int? OrderedWeight { get; set; }

    /// <summary>How many connections each replica opens to the node at most; null for no limit.</summary>
    [KeyField("max_connections")] public long? MaxConnections { get; set; }

    /// <summary>The percentage of its weight that the node gets in services with the scheduler least_load.</summary>
    public int LoadShare { get; set; } = 100;
    public int Fails { get; set; }

    /// <summary>Whether the packets of existing connections to the node are refused, at least those of the silent ones.</summary>
    public bool FlowsRefused { get; set; }

    /// <summary>The node's services; empty for all.</summary>
    public IReadOnlyList<string> Services { get; set; } = [];

    /// <summary>Services whose check on the node fails.</summary>
    public IReadOnlyList<string> NotServing { get; set; } = [];

    /// <summary>Services that the node asks to drain. It gets connections of them only while no other node can.</summary>
    public IReadOnlyList<string> DrainRequests { get; set; } = [];

    /// <summary>Services whose clients cannot reach the node. It gets connections of them only while no other node can.</summary>
    public IReadOnlyList<string> Bypassed { get; set; } = [];
    public ulong RegisteredIndex { get; set; }
    public ulong Index { get; set; }
}

/// <summary>An index in the BPF maps that its node no longer uses. It stays reserved for a while.</summary>
public sealed record RetiredPlaceDocument
{
    public string Node { get; set; } = "";
    public string Address { get; set; } = "";
    public int Place { get; set; }
    public uint Generation { get; set; }
    public long SinceLogMs { get; set; }
}

/// <summary>The index in the BPF maps of a node that was removed or has moved. It stays until its connections are over.</summary>
public sealed record LingeringPlaceDocument
{
    public string Node { get; set; } = "";
    public string Address { get; set; } = "";
    public int Place { get; set; }
    public uint Generation { get; set; }

    /// <summary>The log entry with which the node has left.</summary>
    public ulong Index { get; set; }
}

/// <summary>A blacklist entry.</summary>
public sealed record BanStateDocument
{
    public string Node { get; set; } = "";
    public long SinceLogMs { get; set; }
    public long UntilLogMs { get; set; }

    /// <summary>Whether an operator banned the node.</summary>
    public bool Ordered { get; set; }
    public string Reason { get; set; } = "";
    public ulong Index { get; set; }
}

public sealed record BlockStateDocument
{
    public string Cidr { get; set; } = "";
    public long? UntilLogMs { get; set; }
    public string Reason { get; set; } = "";
    public ulong Index { get; set; }
}

public sealed record EjectionDocument
{
    public string Node { get; set; } = "";
    public long AtLogMs { get; set; }
}
