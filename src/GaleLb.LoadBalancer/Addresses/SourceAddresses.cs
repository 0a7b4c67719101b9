using System.Collections.Immutable;
using System.Net;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Addresses;

/// <summary>
/// Records the NAT source addresses of this replica in the log, and asks for them when another one has taken them over. Not thread-safe.
/// </summary>
/// <param name="own">Empty if they do not move. The log may still have some of an earlier configuration.</param>
/// <param name="isMember">Whether a replica belongs to the cluster. This one takes over the addresses of one that does not.</param>
internal sealed class SourceAddresses(
    MemberId self, ImmutableArray<IPAddress> own, Func<MemberId, bool> isMember, CommandProposer proposer, TimeProvider time,
    ILogger<SourceAddresses> log)
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long it waits after a refusal. Refused commands are in the log too.</summary>
    private static readonly TimeSpan RefusalDelay = TimeSpan.FromSeconds(5);

    private readonly ImmutableSortedSet<IpKey> _own = [.. own.Select(IpKey.Of)];
    private Task _proposing = Task.CompletedTask;
    private ClusterState? _seen;

    /// <summary>The assignments that were read last, those of this replica's addresses, and whether these are all.</summary>
    private object? _addresses;
    private ImmutableArray<AddressAssignment> _present = [];
    private bool _areNamed;
    private string? _refusal;
    private long? _refusedAt;

    /// <summary>
    /// Whether the log has them, so that the leader assigns them before any service address. Called while this replica is ready to take
    /// addresses. Proposes what is missing, one change at a time.
    /// </summary>
    public bool AreNamed(ClusterState state)
    {
        if (!ReferenceEquals(state.Addresses, _addresses))
        {
            _addresses = state.Addresses;
            _present = [.. state.Addresses.Values.Where(a => a.Home == self)];
            _areNamed = _own.SetEquals(_present.Select(a => IpKey.Of(a.Address)));
        }

        // Below the floor, as before the bootstrap, the refused write would cause a warning at an ordinary start.
        if (!_proposing.IsCompleted || ReferenceEquals(state, _seen) || state.IsBelowFloor)
            return _areNamed;
        if (_refusedAt is { } refused && time.GetElapsedTime(refused) < RefusalDelay)
            return _areNamed;
        _seen = state;
        if (!_areNamed && FindOrphan(state) is { } orphan)
            _proposing = WriteAsync(new InheritSourceAddress(orphan.Address, orphan.Home, self));
        else if (!_areNamed)
            _proposing = WriteAsync(new SetSourceAddresses(self, own));
        else if (_present.FirstOrDefault(a => a.Holder != self && a.Next != self) is { } taken)
            _proposing = WriteAsync(new MoveAddress(taken.Address, self));
        return _areNamed;
    }

    /// <summary>Finds one of this replica's addresses that still belongs to a replica which has left the cluster.</summary>
    private AddressAssignment? FindOrphan(ClusterState state)
    {
        return state.Addresses.Values.FirstOrDefault(a => IsOwnSource(a) && a.Home != self && !isMember(a.Home));

        bool IsOwnSource(AddressAssignment assignment) => assignment.IsSource && _own.Contains(IpKey.Of(assignment.Address));
    }

    private async Task WriteAsync(Command command)
    {
        using CancellationTokenSource timeout = new(WriteTimeout, time);
        CommandResult result = await proposer.SubmitAsync(new CommandEnvelope(command), timeout.Token);
        string? refusal = result.Answer is { IsOk: true } ? null : result.Answer?.Message ?? result.Failure;
        _refusedAt = result.Answer is { IsOk: false } ? time.GetTimestamp() : null;
        // The state of the next attempt may be the same.
        if (refusal is not null)
            _seen = null;
        bool isNews = refusal is not null && refusal != _refusal;
        if (isNews && result.Answer is null)
            log.LogWarning("A change of this replica's source addresses was not committed ({Reason}); retrying", refusal);
        else if (isNews)
            log.LogError("source_addresses cannot be used, so this replica takes no service addresses: {Reason}; retrying", refusal);
        _refusal = refusal;
    }
}
