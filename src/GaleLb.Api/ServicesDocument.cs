using System.Text.Json.Serialization;

namespace GaleLb.Api;

public sealed record ServicesDocument : AnswerDocument
{
    /// <summary>The number of services that match the filters, also those outside of offset and limit.</summary>
    public int Total { get; set; }
    public IReadOnlyList<ServiceDocument> Services { get; set; } = [];
}

[MayLack(nameof(AppliedIndex), nameof(TableDigest), nameof(AgeMs))]
public sealed partial record ServiceDocument : AnswerDocument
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

    /// <summary>The port on the nodes; for a range, that of its first port.</summary>
    public int TargetPort { get; set; }

    /// <summary>Whether target_port was set explicitly. If so, it takes precedence over a node's service_port.</summary>
    public bool TargetPortSet { get; set; }

    /// <summary>Whether nodes get a PROXY protocol header with the client's address.</summary>
    [KeyField("proxy_protocol")] public bool ProxyProtocol { get; set; }

    /// <summary>The networks whose clients may use the service; empty for everyone.</summary>
    [KeyField("allow")] public IReadOnlyList<string> Allow { get; set; } = [];

    /// <summary>How the service is checked on nodes; null for a connection to its port.</summary>
    [KeyField("check")] public CheckFields? Check { get; set; }

    /// <summary>
    /// Names of nodes that get connections only while fewer than min_nodes others can. A * at the end stands for any text.
    /// </summary>
    [KeyField("backup_nodes")] public IReadOnlyList<string> BackupNodes { get; set; } = [];
    [KeyField("min_nodes")] public int MinNodes { get; set; }

    /// <summary>
    /// Whether the service waits for the first results of its check. Meanwhile, a new one has no nodes, and a changed one keeps its nodes
    /// and its former target port.
    /// </summary>
    public bool Checking { get; set; }

    /// <summary>Whether no node passes its changed check, port or list. It keeps the former ones until one does.</summary>
    public bool ChangeHeld { get; set; }

    /// <summary>Whether backup nodes get connections now.</summary>
    public bool OnBackup { get; set; }

    /// <summary>The time over which a node that begins to get connections reaches its weight; null for none.</summary>
    [KeyField("slow_start")] public string? SlowStart { get; set; }

    /// <summary>Null if all of its fields have their defaults.</summary>
    public ServicePolicyDocument? Policy { get; set; }

    /// <summary>The node that the scheduler "first" uses, or the backup node of backup_use "first"; null if there is none.</summary>
    public string? Chosen { get; set; }

    /// <summary>The nodes that have not reached their weight yet.</summary>
    public IReadOnlyList<string> Starting { get; set; } = [];

    /// <summary>The number of nodes that get connections.</summary>
    public int Nodes { get; set; }

    /// <summary>New connections through the replica that answers.</summary>
    public ulong Connections { get; set; }

    /// <summary>Packets in both directions through the replica that answers.</summary>
    public ulong Packets { get; set; }

    /// <summary>Bytes in both directions through the replica that answers.</summary>
    public ulong Bytes { get; set; }
    public ulong Index { get; set; }

    /// <summary>What does not work as its settings suggest; null if there is nothing.</summary>
    public string? Warning { get; set; }

    /// <summary>Those findings of the status that are about this service.</summary>
    public IReadOnlyList<FindingDocument> Findings { get; set; } = [];
}
