using System.Net;
using GaleLb.Decisions.Leases;
using GaleLb.State.Addresses;
using GaleLb.State.Log;

namespace GaleLb.Simulation.Tests.Leases;

/// <summary>
/// Calls the production <see cref="HeldAddresses"/> as <c>AddressHolder</c> of gale-lb does. It accepts an answer however late it comes.
/// </summary>
internal sealed class LeaseHolder(ILeaseReplica replica, AddressOracle.Kernel kernel, Random random, LeaseBug bug)
{
    private readonly HeldAddresses _held = new(replica.Self, (ulong)random.NextInt64());

    /// <summary>Until when the replica wants no addresses, as if it were not ready or about to stop.</summary>
    private TimeSpan _declinesUntil;

    public Func<PublicNetworks?> Networks { get; init; } = static () => null;

    /// <summary>Whether the replica is ready for addresses; null to decline them at random.</summary>
    public Func<bool>? IsReady { get; init; }

    /// <inheritdoc cref="LeaseRequest.OnlySources"/>
    public bool OnlySources { get; init; }

    /// <summary>Asks for leases from now on, until the process ends.</summary>
    public void Run()
    {
        if (random.Next(200) == 0)
            _declinesUntil = replica.Clock + (FailoverTime.Default.Lease * random.NextDouble());
        Ask();
        replica.After(replica.Configured.Interval, Run);
    }

    private void Ask()
    {
        (Term term, MemberId leader) = replica.Leadership;
        if (leader.IsNone)
            return;
        LeaseRequest request = _held.Ask(IsReady?.Invoke() ?? replica.Clock >= _declinesUntil, term, replica.SinceLeaderBefore(term)) with
        {
            OnlySources = OnlySources,
            Networks = Networks(),
            FailoverTime = replica.Configured,
        };
        TimeSpan askedAt = replica.Clock;
        replica.Call(leader, request, answer => Answered(request, answer, bug == LeaseBug.LeaseFromAnswer ? replica.Clock : askedAt));
    }

    private void Answered(LeaseRequest request, LeaseAnswer answer, TimeSpan askedAt)
    {
        if (bug == LeaseBug.LeaseByOwnFile)
            answer = answer with { Duration = replica.Configured.Lease };
        bool wasSettled = _held.IsSettled;
        _held.Answered(request, answer, askedAt);
        Dictionary<IPAddress, TimeSpan> leases = _held.All.ToDictionary(held => held.Address.Address, held => held.Until);
        if (bug == LeaseBug.UseAfterReturn)
            leases = leases.UnionBy(kernel.Leases, lease => lease.Key).ToDictionary();
        kernel.Hold(leases);
        // The next request returns what was given up.
        if (wasSettled && !_held.IsSettled)
            Ask();
    }
}
