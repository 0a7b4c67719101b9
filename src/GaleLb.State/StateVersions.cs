namespace GaleLb.State;

/// <summary>
/// What each state version has added. A constant is the first version with its feature, and rules and encodings compare the version of the
/// state with it. docs/internals/state-format.md has the commits.
/// </summary>
public static class StateVersions
{
    /// <summary>Commands about members are recorded with their caller.</summary>
    public const uint MemberCommands = 2;

    /// <summary>The forwarding table has a seed for the flow hash.</summary>
    public const uint HashSeed = 3;

    public const uint PortRanges = 4;

    /// <summary>A service stores whether its target port was set, which then takes precedence over the port of a node.</summary>
    public const uint TargetPortSet = 4;

    /// <summary>The forwarding table may have more rows than services.</summary>
    public const uint ManyAddresses = 4;

    /// <summary>The forwarding table contains nodes that are about to stop.</summary>
    public const uint LeavingNodes = 4;

    /// <summary>A second bootstrap command can complete the settings of the first.</summary>
    public const uint RepeatedBootstrap = 4;

    /// <summary>The last nodes of a service are not blacklisted automatically.</summary>
    public const uint LastNodeGuard = 4;

    public const uint AddressFailover = 5;
    public const uint LeastLoad = 5;

    /// <summary>Commands about members are recorded with their kind.</summary>
    public const uint MemberRequests = 5;

    /// <summary>A node can be down because no replica can connect to it.</summary>
    public const uint UnansweredNodes = 5;

    public const uint DefinedNodes = 6;
    public const uint MaxConnections = 6;
    public const uint DrainRequests = 6;
    public const uint Checks = 6;
    public const uint ProxyProtocol = 6;
    public const uint AllowedClients = 6;
    public const uint BackupNodes = 6;
    public const uint SlowStart = 6;

    /// <summary>Texts are stored as codes with values, and no longer as sentences.</summary>
    public const uint TextCodes = 6;

    /// <summary>All members can continue on another consensus engine.</summary>
    public const uint EngineMove = 6;

    public const uint Restore = 7;
    public const uint AppliedFiles = 7;
    public const uint Groups = 7;
    public const uint Pools = 7;
    public const uint LongNames = 7;
    public const uint DnsOptions = 7;

    /// <summary>New and changed services wait for the results of their checks.</summary>
    public const uint PendingChecks = 7;

    /// <summary>Connections end after their node has left a service.</summary>
    public const uint Departures = 7;

    /// <summary>An answer of a node can confirm its failure.</summary>
    public const uint ConfirmedFailures = 7;

    /// <summary>A service says which nodes it uses, how long connections last, and how many a client gets.</summary>
    public const uint ServicePolicy = 7;

    /// <summary>Checks can use TLS, UDP, DNS and MySQL, and have steps, headers and files.</summary>
    public const uint ExtendedChecks = 7;

    public const uint SizeLimits = 8;
    public const uint MemberDrains = 8;
    public const uint FailoverTimes = 8;

    /// <summary>Each leader gives a service address only to replicas that have a link to its network.</summary>
    public const uint PublicNetworks = 8;

    /// <summary>A service keeps its former check and ports while no node passes the new ones.</summary>
    public const uint HeldChanges = 8;

    /// <summary>A check can keep a node whose health port refuses connections.</summary>
    public const uint CheckFallbacks = 8;

    /// <summary>The timeout of a check can be longer than its interval.</summary>
    public const uint LongCheckTimeouts = 8;

    public const uint PostgreSqlChecks = 8;

    /// <summary>Services, nodes and settings are encoded with tags.</summary>
    public const uint TaggedFields = 8;

    /// <summary>No rule concludes the owner of a node from its name.</summary>
    public const uint SourceOwners = 8;

    /// <summary>A group can be bound to one controller.</summary>
    public const uint GroupBindings = 8;

    /// <summary>
    /// Removed and renamed nodes keep their connections, an edited weight replaces that of a command, and a restore keeps the health.
    /// </summary>
    public const uint GracefulChanges = 8;

    /// <summary>A source of nodes stores where its nodes may be.</summary>
    public const uint TargetLimits = 8;

    /// <summary>A pool can be reserved for claims that name it, or for some namespaces.</summary>
    public const uint ReservedPools = 8;

    /// <summary>All replicas can have nodes on their own machines.</summary>
    public const uint SharedMachines = 8;

    /// <summary>A source of nodes can be a host name, which all replicas resolve.</summary>
    public const uint HostNames = 8;

    /// <summary>A service can have its addresses withdrawn while it has no node.</summary>
    public const uint Withdrawals = 8;

    /// <summary>A service can have its connections logged.</summary>
    public const uint ConnectionLog = 8;

    /// <summary>Findings are recorded as events, and a service can bypass a node that its clients cannot reach.</summary>
    public const uint Findings = 8;

    /// <summary>A node can have an address of each IP version.</summary>
    public const uint SecondAddresses = 8;

    /// <summary>The id of a service stays with its address and port, and a free id is used again as late as possible.</summary>
    public const uint LastingServiceIds = 9;

    /// <summary>A service with the scheduler first and without a usable node waits for the first checks of its new nodes.</summary>
    public const uint FirstChoices = 9;

    /// <summary>An assignment of an address names the machine of its holder, so that a copy of that machine gets no lease.</summary>
    public const uint HolderMachines = 9;

    /// <summary>The state has digests of the files that members had before.</summary>
    public const uint FormerFiles = 9;

    /// <summary>The key probes of a service.</summary>
    public const uint ProbeSwitch = 9;

    /// <summary>Tokens in the log, and the end of a change of security.</summary>
    public const uint Tokens = 9;

    /// <summary>Addresses without a service, which follow checks of the replicas' own machines.</summary>
    public const uint FloatingAddresses = 9;

    /// <summary>The scheduler round_robin, and the keys persistence and per_datagram.</summary>
    public const uint Turns = 9;

    /// <summary>A file or group can be applied with single <see cref="Commands.Overrides"/>.</summary>
    public const uint SingleOverrides = 9;

    /// <summary>A node that has stopped in order keeps that reason when another one takes its address.</summary>
    public const uint OrderlyReplacements = 10;

    /// <summary>A service keeps its nodes while they are checked after a change of its forwarding and its target.</summary>
    public const uint ForwardingChanges = 10;

    /// <summary>The guards of commands do not count suspects as remaining nodes, and also apply to the definition of one node.</summary>
    public const uint StricterCommandGuards = 10;

    /// <summary>The key wait_after_failure of floating addresses.</summary>
    public const uint QuickReleases = 10;

    /// <summary>A suspect leaves if the replicas cannot reach it, although they reach a healthy node.</summary>
    public const uint UnreachableSuspects = 10;

    /// <summary>A source address keeps its holder when it passes from a removed replica to a new one.</summary>
    public const uint InheritedSources = 10;

    public const uint GrpcChecks = 11;

    /// <summary>The keys persistence_during_drain and persistence_shared.</summary>
    public const uint PersistentSessions = 11;

    /// <summary>Services defend themselves against floods of SYNs. Earlier releases cannot translate the flows of cookies.</summary>
    public const uint SynCookies = 11;

    /// <summary>A node that is down gets the reason NotServing when it reports a failed check. No static node is said to restart.</summary>
    public const uint CurrentReasons = 11;

    /// <summary>The log says at which ports a failed node accepts no connections, and guards do not protect it there.</summary>
    public const uint ClosedPorts = 11;

    /// <summary>One command drains several nodes, or ends their drains.</summary>
    public const uint JointDrains = 11;

    /// <summary>The keys independent and if_all_fail of services.</summary>
    public const uint KeptNodes = 11;

    /// <summary>A service keeps its former list of nodes until a node of the new one passes.</summary>
    public const uint HeldLists = 11;

    /// <summary>The key note of services.</summary>
    public const uint Notes = 11;

    /// <summary>A reload brings back the addresses of the files that a restore has replaced.</summary>
    public const uint MovedClusters = 11;

    /// <summary>Omitted keys have their safe meanings. docs/internals/state-format.md lists them.</summary>
    public const uint SafeDefaults = 12;

    /// <summary>Staged files take effect by the rules of applied ones, and the log knows which edits of files it has taken.</summary>
    public const uint EditsOnce = 12;

    /// <summary>The log has the tokens with which machines join, and knows clusters whose services are in no replica's file.</summary>
    public const uint JoinTokens = 12;

    /// <summary>A service can have a list of ports.</summary>
    public const uint PortLists = 12;

    /// <summary>One entry creates a cluster with its state version and its whole file.</summary>
    public const uint Founding = 12;

    /// <summary>Commands and events store the parts of their origin as fields, and no longer as one text.</summary>
    public const uint OriginFields = 12;

    /// <summary>The answer to a command without effect keeps the code of its text on the way to the replica that proposed it.</summary>
    public const uint CodedAnswers = 12;

    /// <summary>All replicas vote early after a leader has fallen silent. Those of earlier releases would refuse.</summary>
    public const uint EarlyElections = 12;

    /// <summary>A node that refuses connections can leave the rings without a failure.</summary>
    public const uint RefusingNodes = 12;

    /// <summary>A failed node can keep the connections on which it still sends data.</summary>
    public const uint SilentFlows = 12;

    /// <summary>What operators get with each version above the floor, for the status of a cluster that has not reached it.</summary>
    private static readonly (uint Version, string Feature)[] Features =
    [
        (PortLists, "lists of ports"),
        (JoinTokens, "`galectl invite` and `galectl join`"),
        (SafeDefaults, "the safe defaults that the release notes list"),
    ];

    /// <summary>Returns the features that need a later version than <paramref name="version"/>.</summary>
    public static IEnumerable<string> FeaturesAfter(uint version) => Features.Where(f => f.Version > version).Select(f => f.Feature);
}
