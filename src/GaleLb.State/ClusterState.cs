using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Access;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State;

/// <summary>
/// The replicated state after the log entry <see cref="AppliedIndex"/>. It is immutable, so that a snapshot only needs a reference. A
/// changed state shares all unchanged parts with the previous one, so that a change costs O(log n). Collections are ordered by the ordinal
/// order of their keys.
/// </summary>
public sealed record ClusterState
{
    /// <summary>
    /// The highest state version that this program supports. docs/internals/state-format.md lists what each version added.
    /// </summary>
    public const uint StateVersionMax = 12;

    /// <summary>
    /// The state version of <see cref="FloorRelease"/>. Earlier versions are only read: a leader raises them before it proposes anything
    /// else, so no other project asks for them.
    /// </summary>
    public const uint StateVersionFloor = 11;

    /// <summary>The oldest release whose replicas can run beside this one.</summary>
    public const string FloorRelease = "0.5.0";

    public const int EventsMax = 10_000;
    public const int AnswersMax = 10_000;

    /// <summary>The items that are stored of one answer, from state version <see cref="StateVersions.SizeLimits"/> on.</summary>
    public const int AnswerItemsMax = 32;

    public static readonly ClusterState Empty = new();

    public LogIndex AppliedIndex { get; init; }
    public LogTime LogTime { get; init; }

    /// <summary>The version of the rules that apply. Only a log entry can raise it.</summary>
    public uint StateVersion { get; init; } = 1;

    /// <summary>Zero until the cluster is bootstrapped.</summary>
    public ClusterId ClusterId { get; init; }
    public ulong HashSeed { get; init; }
    public NodeHealthSettings NodeHealth { get; init; } = new();

    /// <summary>The settings with which the configuration files of all replicas are compared.</summary>
    public ClusterSettings Baseline { get; init; } = new(new NodeHealthSettings(), []);
    public StagedSettings? Staged { get; init; }

    /// <summary>The ETag of the settings.</summary>
    public LogIndex SettingsLastChange { get; init; }

    /// <summary>The files of the members. Empty as long as the baseline has changed only together with all files.</summary>
    public ImmutableSortedDictionary<MemberId, MemberFile> MemberFiles { get; init; } =
        ImmutableSortedDictionary<MemberId, MemberFile>.Empty;

    public LogIndex MemberFilesLastChange { get; init; }

    public EditHistory EditHistory { get; init; } = EditHistory.Empty;

    /// <summary>See <see cref="Settings.FormerFiles"/>. Oldest first.</summary>
    internal ImmutableArray<ulong> FormerFiles { get; init; } = [];

    public ImmutableSortedDictionary<string, GroupRecord> Groups { get; init; } =
        ImmutableSortedDictionary.Create<string, GroupRecord>(StringComparer.Ordinal);

    /// <summary>By the name of the group.</summary>
    public ImmutableSortedDictionary<string, GroupBinding> Bindings { get; init; } =
        ImmutableSortedDictionary.Create<string, GroupBinding>(StringComparer.Ordinal);

    public AccessState Access { get; init; } = AccessState.Empty;

    /// <summary>Whether the files of all replicas have machine_only, so that none has a copy of <see cref="Baseline"/>.</summary>
    public bool IsMachineOnly { get; init; }

    /// <summary>Has one item for each token for joining.</summary>
    public ImmutableArray<TokenExpiry> TokenExpiries { get; init; } = [];

    public ImmutableArray<Invitation> Invitations { get; init; } = [];

    public PoolState Pools { get; init; } = PoolState.Empty;

    /// <summary>The sections of floating addresses that are in effect, in the order of their names.</summary>
    public ImmutableArray<FloatingDefinition> Floating { get; init; } = [];

    /// <summary>The sources of nodes: those of the files, and those of groups.</summary>
    public IEnumerable<NodeSource> Sources => OwnedSources.Select(owned => owned.Source);

    /// <summary>Each source with its group, which is empty for the files.</summary>
    public IEnumerable<(string Group, NodeSource Source)> OwnedSources =>
        Groups.Keys.Prepend("").SelectMany(group => SourcesOf(group).Select(source => (group, source)));

    public ImmutableSortedDictionary<string, ServiceRecord> Services { get; init; } =
        ImmutableSortedDictionary.Create<string, ServiceRecord>(StringComparer.Ordinal);

    public ImmutableSortedDictionary<string, NodeRecord> Nodes { get; init; } =
        ImmutableSortedDictionary.Create<string, NodeRecord>(StringComparer.Ordinal);

    /// <summary>Map indexes that their nodes no longer use, by address. No address is both here and in <see cref="Nodes"/>.</summary>
    public ImmutableSortedDictionary<IpKey, RetiredPlace> Retired { get; init; } =
        ImmutableSortedDictionary<IpKey, RetiredPlace>.Empty;

    /// <summary>The places that removed and moved nodes have left, and whose connections last.</summary>
    public ImmutableSortedSet<LingeringPlace> Lingering { get; init; } = LingeringPlace.None;

    public ImmutableSortedDictionary<string, BlacklistEntry> Blacklist { get; init; } =
        ImmutableSortedDictionary.Create<string, BlacklistEntry>(StringComparer.Ordinal);

    /// <summary>Oldest first.</summary>
    public ImmutableArray<ForgottenDrain> ForgottenDrains { get; init; } = [];

    public ImmutableSortedDictionary<ClientPrefix, BlockRecord> Blocks { get; init; } =
        ImmutableSortedDictionary<ClientPrefix, BlockRecord>.Empty;

    /// <summary>The replicas that may hold service addresses.</summary>
    public ImmutableSortedDictionary<IpKey, AddressAssignment> Addresses { get; init; } =
        ImmutableSortedDictionary<IpKey, AddressAssignment>.Empty;

    /// <summary>How long the leases of addresses last.</summary>
    public FailoverTimes FailoverTimes { get; init; } = FailoverTimes.Default;

    /// <summary>The replicas that an operator has taken out of service. They keep their votes.</summary>
    public ImmutableArray<MemberId> DrainedMembers { get; init; } = [];

    /// <summary>The service addresses that no replica announces by BGP, because they had no node; in order.</summary>
    public ImmutableArray<System.Net.IPAddress> WithdrawnAddresses { get; init; } = [];

    /// <summary>
    /// While a balancer is unheard and may still open connections: the last entry that it has. Writers that were chosen later get no new
    /// connections. Otherwise null.
    /// </summary>
    public LogIndex? WriterFence { get; init; }

    public EventList Events { get; init; } = [];

    /// <summary>Nodes that were removed automatically within the last checks_timeout, for max_eject_share.</summary>
    public ImmutableSortedSet<Ejection> Ejections { get; init; } = [];

    /// <summary>The nodes by each of their addresses. Only defined nodes can share one. Derived from <see cref="Nodes"/>.</summary>
    public ImmutableSortedSet<NodeAtAddress> AddressHolders { get; init; } = [];

    /// <summary>The number of nodes in each state. Derived from <see cref="Nodes"/>.</summary>
    public NodeTally Tally { get; init; }

    /// <summary>Derived from <see cref="Services"/> and <see cref="Nodes"/>.</summary>
    public StateSize Size { get; init; } = StateSize.Empty;

    /// <summary>The rings in use, by their input. Derived from <see cref="Services"/>.</summary>
    public ImmutableSortedDictionary<RingInput, RingUse> Rings { get; init; } =
        ImmutableSortedDictionary<RingInput, RingUse>.Empty;

    /// <summary>Returns the response to the request with this idempotency key; null if none is stored.</summary>
    public CommandAnswer? AnswerTo(string idempotencyKey) => Answers.GetValueOrDefault(idempotencyKey)?.Answer;

    /// <summary>The responses to the last <see cref="AnswersMax"/> requests with an idempotency key.</summary>
    internal ImmutableSortedDictionary<string, RememberedAnswer> Answers { get; init; } =
        ImmutableSortedDictionary.Create<string, RememberedAnswer>(StringComparer.Ordinal);

    /// <summary>The keys of <see cref="Answers"/>, oldest first.</summary>
    internal ImmutableList<string> AnswerKeys { get; init; } = [];

    /// <summary>The lowest node index that was never assigned. Index 0 is not used.</summary>
    internal ushort NodeIndexNext { get; init; } = 1;

    /// <summary>Released node indexes, in the order of their release.</summary>
    internal ImmutableList<ushort> NodeIndexesFree { get; init; } = [];
    internal uint GenerationNext { get; init; } = 1;

    /// <summary>Released ids of services, in the order of their release.</summary>
    internal ImmutableArray<Forwarding.ServiceId> ServiceIdsFree { get; init; } = [];

    public bool IsBootstrapped => !ClusterId.IsNone;

    /// <summary>Whether the state takes no changes yet: it is empty, is being replayed, or waits for its leader to raise it.</summary>
    public bool IsBelowFloor => StateVersion < StateVersionFloor;

    /// <summary>Whether the settings are still the incomplete ones of a bootstrap with <see cref="Bootstrap.PartialOrigin"/>.</summary>
    public bool IsBootstrapIncomplete => IsBootstrapped
        && EventsAfter(SettingsLastChange.Previous())
            .FirstOrDefault() is { Kind: EventKind.ClusterFounded, Origin.Kind: OriginKind.PartialBootstrap };

    /// <summary>Returns the sources of a group, or those of the files if the name is empty.</summary>
    public ImmutableArray<NodeSource> SourcesOf(string group) =>
        group.Length == 0 ? Baseline.Sources : Groups.GetValueOrDefault(group)?.Sources ?? [];

    /// <summary>Returns the ETag of a group, or that of the settings if the name is empty; zero if there is no such group.</summary>
    public LogIndex LastChangeOfOwner(string group) =>
        group.Length == 0 ? SettingsLastChange : Groups.GetValueOrDefault(group)?.LastChange ?? LogIndex.Zero;

    public FloatingDefinition? FindFloating(IPAddress address) => Floating.FirstOrDefault(one => one.Addresses.Contains(address));

    public NodeRecord? FindNode(string name) => Nodes.GetValueOrDefault(name);

    public ForgottenDrain? FindForgottenDrain(string node) => ForgottenDrains.FirstOrDefault(drain => drain.Node == node);

    /// <summary>Returns the nodes at an address in the order of their names.</summary>
    public IEnumerable<NodeRecord> NodesAt(IPAddress address)
    {
        IpKey key = IpKey.Of(address);
        // No node has an empty name, so the index is the complement of the first node's.
        for (int i = ~AddressHolders.IndexOf(new NodeAtAddress(key, "")); i < AddressHolders.Count && AddressHolders[i].Address == key; i++)
            yield return Nodes[AddressHolders[i].Node];
    }

    /// <summary>Returns the events of all entries after <paramref name="index"/>, oldest first.</summary>
    public IEnumerable<StateEvent> EventsAfter(LogIndex index)
    {
        // Events are in order of their indexes, which allows a binary search.
        int low = 0;
        int high = Events.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (Events[middle].Index > index)
                high = middle;
            else
                low = middle + 1;
        }

        for (int i = low; i < Events.Count; i++)
            yield return Events[i];
    }

    /// <summary>
    /// Whether all events after <paramref name="index"/> are still stored. The events of the oldest stored entry may be incomplete.
    /// </summary>
    public bool HasAllEventsAfter(LogIndex index) => Events.Count < EventsMax || index >= Events[0].Index;

    /// <summary>Returns the group whose definitions a request about one service or node would change; null if there is none.</summary>
    public GroupRecord? GroupChangedBy(Command command) => command switch
    {
        ReplaceService or RemoveService when FindService(((ServiceCommand)command).Service) is { } service =>
            Groups.GetValueOrDefault(service.Definition.Group),
        DefineNode or RemoveNode when FindNode(((NodeCommand)command).Node)?.Definition is { } node =>
            Groups.GetValueOrDefault(node.Group) is { } group && !group.Sources.AnyOwns(node) ? group : null,
        _ => null,
    };

    /// <summary>Returns the controller that a group is bound to; null if there is none.</summary>
    public string? ControllerOf(string group) => Bindings.GetValueOrDefault(group)?.Controller;

    public ServiceRecord? FindService(string name) => Services.GetValueOrDefault(name);

    /// <summary>Returns the highest <see cref="ServiceRecord.CheckChange"/>. Results of checks name the one that they are for.</summary>
    public LogIndex FindChecksIndex() => new(Services.Values.Select(service => service.CheckChange.Value).DefaultIfEmpty().Max());

    /// <summary>Whether a node asks for a drain and serves nothing else.</summary>
    internal bool AsksForDrain(NodeRecord node) =>
        !node.DrainRequests.IsEmpty && !ServicesOf(node).Any(service => node.Passes(service.Name));

    /// <summary>Returns the services that a node belongs to.</summary>
    public IEnumerable<ServiceRecord> ServicesOf(NodeRecord node) =>
        (node.Services.IsEmpty ? Services.Values : node.Services.Select(FindService).OfType<ServiceRecord>())
            .Where(service => service.Includes(node));
}
