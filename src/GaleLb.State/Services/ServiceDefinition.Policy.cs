using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Scheduling;
using GaleLb.State.Settings;

namespace GaleLb.State.Services;

/// <summary>Which backup nodes get connections when they are needed. The values are part of the log and snapshot formats.</summary>
public enum BackupUse : byte
{
    All = 0,

    /// <summary>Only the first one of <see cref="ServiceDefinition.BackupNodes"/> that can.</summary>
    First = 1,
}

// The policy of a service: which nodes it uses, how long connections last, and how many a client gets.
public sealed partial record ServiceDefinition
{
    /// <summary>The value of <see cref="FlowGraceMs"/> with which connections never end for a failed check.</summary>
    public const long Forever = DurationKind.Forever;
    public const long IdleTimeoutMsMin = 1_000;
    public const long IdleTimeoutMsMax = 7 * 86_400_000L;
    public const long RouteHoldMsMin = 1_000;
    public const long RouteHoldMsMax = 3_600_000;

    /// <summary>The nodes of the service, beside its backup nodes. Empty: all nodes that offer it.</summary>
    public NodeList Nodes { get; init; } = NodeList.None;

    /// <summary>Null if the key is omitted. <see cref="FailsBackIn"/> says what applies.</summary>
    public bool? Failback { get; init; }

    public BackupUse BackupUse { get; init; }

    /// <summary>
    /// How long connections stay on a node that has left the service by a failure. With null, the time of the cluster applies, and TCP
    /// connections end only if the whole node is down.
    /// </summary>
    public long? FlowGraceMs { get; init; }

    /// <summary>The time without a packet after which an established flow is forgotten; 0 for the timeouts of the replica.</summary>
    public long IdleTimeoutMs { get; init; }

    public ClientLimits? ClientLimits { get; init; }

    /// <summary>The time without a node after which an address is no longer announced by BGP; 0 for never.</summary>
    public long WithdrawAfterMs { get; init; }

    /// <summary>The time with a node after which a withdrawn address is announced.</summary>
    public long AnnounceAfterMs { get; init; } = 30_000;

    /// <summary>Whether replicas write a record of each connection.</summary>
    public bool LogConnections { get; init; }

    /// <summary>Whether replicas send its nodes SYNs beside the checks.</summary>
    public bool Probes { get; init; } = true;

    public Persistence Persistence { get; init; } = Persistence.None;

    /// <summary>Whether each datagram gets a node by itself.</summary>
    public bool PerDatagram { get; init; }

    /// <summary>Null if the key is omitted. <see cref="HasSynCookiesIn"/> says what applies.</summary>
    public bool? SynCookies { get; init; }

    /// <summary>For a service without a check: whether it keeps a node that fails the checks of all its other services.</summary>
    public bool IsIndependent { get; init; }

    /// <summary>Whether nodes that fail, but may accept connections, get them while no other node can.</summary>
    public bool KeepsFailedNodes { get; init; }

    /// <summary>A text that nothing in a replica acts on.</summary>
    public string Note { get; init; } = "";

    /// <summary>The keys of the policy and of later state versions that differ from their defaults.</summary>
    public IEnumerable<Setting> Policy => ServiceKeys.All.Stored
        .Where(key => key.Since >= StateVersions.ServicePolicy && key.IsSetIn(this)).Select(key => new Setting(key.Name, key.TextIn(this)));

    /// <summary>Whether replicas see both directions of the service's handshakes.</summary>
    public bool IsTcpWithL4 => Protocol == Protocol.Tcp && Forwarding == ForwardingMode.L4;

    /// <summary>
    /// Whether replicas may defend the service against floods of SYNs. A guessed cookie would pass <see cref="Allow"/> with a forged
    /// address, so such a service must ask for them.
    /// </summary>
    public bool HasSynCookiesIn(uint stateVersion) =>
        IsTcpWithL4 && stateVersion >= StateVersions.SynCookies && (SynCookies ?? Allow.IsEmpty);

    /// <summary>Whether a node that returns gets connections again at once. Only <see cref="Scheduler.First"/> can do otherwise.</summary>
    public bool FailsBackIn(uint stateVersion) =>
        Failback ?? (Scheduler != Scheduler.First || stateVersion < StateVersions.SafeDefaults);

    /// <summary>Omits <c>failback = true</c> where that applies anyway. Earlier state versions cannot store it.</summary>
    public ServiceDefinition SpelledFor(uint stateVersion) =>
        Failback == true && (this with { Failback = null }) is var omitted && omitted.FailsBackIn(stateVersion) ? omitted : this;

    /// <summary>Returns the invalid field of the policy and the reason; null if it is valid and fits the other fields.</summary>
    public (string Field, string Message)? CheckPolicy()
    {
        if (Nodes.Check() is { } list)
            return ("nodes", list);
        if (Failback == false && Scheduler != Scheduler.First)
            return ("failback", "it is for the scheduler \"first\"; expected that scheduler, or nothing");
        if ((Scheduler.Implementation().Check(this) ?? CheckChoice() ?? CheckKeeping()) is { } choice)
            return choice;
        if (BackupUse != BackupUse.All && BackupNodes.IsEmpty)
            return ("backup_use", "there are no backup_nodes; expected those too, or nothing");
        if ((ServiceKeys.FlowGrace.Check(this) ?? ServiceKeys.IdleTimeout.Check(this) ?? ServiceKeys.Note.Check(this)) is { } beyondLimits)
            return beyondLimits;
        if (IdleTimeoutMs != 0 && Forwarding != ForwardingMode.L4)
            return ("idle_timeout", "replicas time the flows of a service only with forwarding \"l4\"; expected that, or nothing");
        if (ClientLimits is not null && !IsTcpWithL4)
            return ("client_limits", "replicas see whole connections only of TCP with forwarding \"l4\"; expected that, or nothing");
        if (SynCookies == true && !IsTcpWithL4)
            return ("syn_cookies", "replicas send cookies only for TCP with forwarding \"l4\"; expected that, false, or nothing");
        return ClientLimits?.Check() is { } limits ? ($"client_limits.{limits.Field}", limits.Message) : CheckWithdrawal();
    }

    private (string Field, string Message)? CheckChoice() => this switch
    {
        { Persistence: { TimeMs: 0, Prefix: not 32 } } => ("persistence_prefix", "there is no persistence; expected a time in that key"),
        { Persistence: { TimeMs: 0, Prefix6: not 128 } } =>
            ("persistence_prefix6", "there is no persistence; expected a time in that key"),
        { Persistence: { TimeMs: 0, DuringDrain: true } } =>
            ("persistence_during_drain", "there is no persistence; expected a time in that key"),
        { Persistence: { TimeMs: 0, IsShared: true } } => ("persistence_shared", "there is no persistence; expected a time in that key"),
        { PerDatagram: false } => null,
        { Protocol: not Protocol.Udp } => ("per_datagram", "TCP has no datagrams; expected the protocol \"udp\", or nothing"),
        { Persistence.TimeMs: not 0 } or { Hash: HashPolicy.Source } =>
            ("per_datagram", "persistence and the hash \"source\" keep a client with one node; expected either these or per_datagram"),
        _ when !Scheduler.Implementation().AllowsPerDatagram =>
            ("per_datagram", $"datagrams follow the weights; expected the scheduler {Schedulers.NamesForDatagrams()}"),
        { LogConnections: true, Forwarding: not ForwardingMode.L4 } =>
            ("per_datagram", "with \"l2\" and \"l3\" there are no flows to log; expected forwarding \"l4\", or no log_connections"),
        _ => null,
    };

    private (string Field, string Message)? CheckKeeping()
    {
        if (IsIndependent && EffectiveCheck is not null)
        {
            string check = HealthCheck is null ? "the default check of its TCP port" : "a check";
            return ("independent", $"the service has {check}, which alone decides about its nodes; expected nothing");
        }

        string? selector = this switch
        {
            { KeepsFailedNodes: false } => null,
            { Scheduler: Scheduler.First } => "with the scheduler \"first\", the check",
            { BackupUse: BackupUse.First } => "with backup_use \"first\", the check",
            { HealthCheck.IsSql: true } => "the check of a database",
            { HealthCheck: { HasDialogue: true } check } when check.Send.Length + check.Expect.Length + check.Steps.Length > 0 =>
                "a check with a dialogue",
            _ => null,
        };
        return selector is null
            ? null
            : ("if_all_fail", $"{selector} may select a role, so clients could write to a standby; expected \"refuse\"");
    }

    private (string Field, string Message)? CheckWithdrawal()
    {
        if (WithdrawAfterMs != 0 && Addresses.IsEmpty)
            return ("withdraw_after", "a replica's own address cannot be withdrawn; expected addresses too, or nothing");
        return WithdrawAfterMs == 0 && ServiceKeys.AnnounceAfter.IsSetIn(this)
            ? ("announce_after", "there is no withdraw_after; expected that too, or nothing")
            : null;
    }
}
