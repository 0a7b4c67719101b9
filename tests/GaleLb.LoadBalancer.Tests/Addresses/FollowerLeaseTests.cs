using System.Net;
using GaleLb.Consensus;
using GaleLb.DataPlane;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.Extensions.Logging.Abstractions;
using AddressEpoch = GaleLb.Decisions.Leases.AddressEpoch;

namespace GaleLb.LoadBalancer.Tests.Addresses;

/// <summary>A follower holds a service address and its own source address. A test gives the answers of the leader.</summary>
public sealed class FollowerLeaseTests : IAsyncLifetime
{
    private static readonly AddressEpoch Vip = new(IPAddress.Parse("192.0.2.1"), new LogIndex(5));
    private static readonly AddressEpoch Source = new(IPAddress.Parse("10.98.2.51"), new LogIndex(5));

    private readonly LatestFitness _fitness = new();
    private readonly List<LeaseRequest> _calls = [];
    private readonly ToldLogger<AddressHolder> _log = new();
    private LeaseAnswer? _answer = new([Vip, Source], []);
    private PeerDouble _leader = null!;
    private NodeSide _side = null!;
    private MemoryDataPlane _kernel = null!;
    private ScriptedDataPlane _plane = null!;
    private LeaseHeartbeats _heartbeats = null!;
    private AddressHolder _holder = null!;
    private Action _afterCall = () => { };
    private Func<Task> _flush = () => Task.CompletedTask;

    public async Task InitializeAsync()
    {
        _fitness.Publish(new ServingDecision());
        _leader = await PeerDouble.StartAsync(new MemberId(0x22));
        _leader.Called = request =>
        {
            _calls.Add(LeaseCodec.Read(SoleReplica.Id, (AddressLeaseRequest)request));
            LeaseAnswer answer = _answer ?? throw new RpcException(new Status(StatusCode.Unavailable, "does not lead"));
            _afterCall();
            return LeaseCodec.Write(answer);
        };
        _side = await NodeSide.LinkedToAsync(_leader);
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        _side.Apply(new AddService(new("web", [Vip.Address], 80, Protocol.Tcp, ForwardingMode.L4, HashPolicy.FiveTuple, 80)));
        _side.Apply(new SetSourceAddresses(SoleReplica.Id, [Source.Address]));
        (_side.Replica.Role, _side.Replica.Follows) = (RaftRole.Follower, _leader.Id);
        _kernel = new MemoryDataPlane(new() { MemberId = "m", PublicInterface = "pub", PrivateInterface = "priv" }, _side.Time);
        _plane = new ScriptedDataPlane(_kernel);
        _holder = Holder(isWitness: false);
    }

    public async Task DisposeAsync()
    {
        await _holder.DisposeAsync();
        await _side.DisposeAsync();
        await _leader.DisposeAsync();
    }

    [Fact]
    public async Task Renew_HeartbeatsCarryTheLeases_CallsAgainOnlyWhenTheyEnd()
    {
        await RenewAsync();
        for (int beat = 0; beat < 20; beat++)
        {
            Beat().Should().BeTrue();
            await RenewAsync();
        }

        await RenewAsync(afterMs: 100);
        _calls.Should().ContainSingle();
        _kernel.HeldAddresses.Should().HaveCount(2);
        _log.Lines.Should().Equal("Service addresses on this replica: 10.98.2.51, 192.0.2.1");

        await RenewAsync();
        _calls.Should().HaveCount(2);
    }

    [Fact]
    public async Task Renew_ReplicaIsNoLongerReady_SaysSoAtOnceAndEndsItsFormerRequest()
    {
        await RenewAsync();
        _fitness.Publish(ServingDecision.Starting);
        _answer = null;

        await RenewAsync();

        _calls.Select(call => call.TakesAddresses).Should().Equal(true, false);
        Beat().Should().BeFalse();
    }

    [Fact]
    public async Task Renew_HeartbeatRecallsAnAddress_CopiesConnectionsThenReturnsIt()
    {
        await RenewAsync();
        TaskCompletionSource copied = new();
        (_flush, _answer) = (() => copied.Task, new([Vip, Source], [Vip]));
        Beat();

        Task<bool> renewal = RenewAsync();
        _kernel.HeldAddresses.Should().Contain(Vip.Address);
        copied.SetResult();
        (await renewal).Should().BeTrue("the leader must know at once");
        _kernel.HeldAddresses.Should().Equal(Source.Address);

        _answer = null;
        (await RenewAsync()).Should().BeFalse("a failed call is repeated in the next round");
        _calls[^1].Returned.Should().Equal(Vip);
    }

    [Fact]
    public async Task Renew_AllAddressesAreRecalled_KeepsTheSourceUntilTheOtherHasMoved()
    {
        _answer = new([Vip, Source], [Vip, Source]);
        await RenewAsync();
        _answer = new([Source], [Source]);
        await RenewAsync(afterMs: 200);
        await RenewAsync();
        _kernel.HeldAddresses.Should().Equal(Source.Address);

        await RenewAsync();

        _kernel.HeldAddresses.Should().BeEmpty();
        _log.Lines.Last().Should().EndWith(": none");
    }

    /// <summary>Leaders of earlier releases recall all addresses at once.</summary>
    [Fact]
    public async Task Renew_NextHolderIsCommittedLate_KeepsTheSourceUntilThen()
    {
        Term term = _side.Replica.Status.Term;
        _side.Apply(new AssignAddress(Vip.Address, LogIndex.Zero, SoleReplica.Id, AssignmentReason.First, term));
        LogIndex epoch = _side.State.AppliedIndex;
        _answer = new([Vip, Source], [Vip, Source]);
        await RenewAsync();
        _answer = new([Source], [Source]);
        await RenewAsync();
        await RenewAsync(afterMs: 400);
        _kernel.HeldAddresses.Should().Equal(Source.Address);

        _side.Apply(new AssignAddress(Vip.Address, epoch, _leader.Id, AssignmentReason.HandedOver, term));
        await RenewAsync(afterMs: 100);

        _kernel.HeldAddresses.Should().BeEmpty();
    }

    [Fact]
    public async Task Renew_ReplicaYieldsAllServices_TakesNoAddresses()
    {
        await RenewAsync();
        _fitness.Publish(new ServingDecision { ReleasesAddresses = true });

        await RenewAsync();

        _calls.Select(call => call.TakesAddresses).Should().Equal(true, false);
    }

    [Fact]
    public async Task Renew_LinkIsLost_CallsAtOnceAndRelaysAnswersToTheNextHolder()
    {
        _side.AddMember(new MemberId(0x33), "10.98.2.3:9090");
        _side.Apply(new AssignAddress(Vip.Address, LogIndex.Zero, new MemberId(0x33), AssignmentReason.First, _side.Replica.Status.Term));
        _answer = new([Source], []);
        _plane.PublicNetworks = NetworkWarningsTests.Networks(hasLink: true);
        await RenewAsync();
        _kernel.Leases.Should().OnlyContain(lease => lease.Relay == null);

        _plane.PublicNetworks = NetworkWarningsTests.Networks(hasLink: false);
        await RenewAsync();

        _calls.Select(call => (call.TakesAddresses, call.Networks!.Find(Vip.Address)!.HasLink)).Should().Equal((true, true), (true, false));
        _kernel.Leases.Select(lease => $"{lease.Relay}").Should().Equal("", "10.98.2.3");
    }

    [Fact]
    public async Task Renew_OnAWitness_CallsWithoutTakingAddresses()
    {
        await using AddressHolder witness = Holder(isWitness: true);
        _fitness.Publish(ServingDecision.Starting);

        await witness.RenewAsync(CancellationToken.None);

        _calls.Should().ContainSingle().Which.TakesAddresses.Should().BeFalse();
    }

    [Fact]
    public async Task HandOver_NobodyCanTakeTheAddressAtFirst_WaitsUntilItIsRecalled()
    {
        _side.AddMember(new MemberId(0x33), "10.98.2.3:9090");
        await RenewAsync();
        _flush = () => Task.FromResult(_answer = new([], []));
        _afterCall = () => _answer = _calls.Count == 5 ? new([Vip], [Vip]) : _answer;

        Task handOver = _holder.HandOverAsync(TimeSpan.FromSeconds(1)).WaitAsync(TimeSpan.FromMinutes(2));
        while (!handOver.IsCompleted)
        {
            _holder.Wake();
            await Task.Yield();
        }

        await handOver;
        _calls.SelectMany(call => call.Returned).Should().Equal(Vip);
        _kernel.HeldAddresses.Should().BeEmpty();
    }

    [Fact]
    public async Task HandOver_LeaderRecallsTheAddress_ReturnsItBeforeItEnds()
    {
        await RenewAsync();
        _answer = new([Vip], [Vip]);
        _flush = () => Task.FromResult(_answer = new([], []));

        await _holder.HandOverAsync(TimeSpan.FromSeconds(1)).WaitAsync(TimeSpan.FromMinutes(2));

        _calls[^1].Returned.Should().Equal(Vip);
    }

    private AddressHolder Holder(bool isWitness)
    {
        AddressLeader own = new(
            _side.Replica, _side.Store, _side.Cluster.Proposer, new LatestFitness(), _side.Time, NullLogger<AddressLeader>.Instance);
        _heartbeats = new LeaseHeartbeats(own, () => _kernel.LeaseClock);
        return new AddressHolder(
            _side.Replica, _side.Store, own, _heartbeats, _side.Network, _plane, _fitness,
            new ScriptedFlusher { Flush = () => _flush() }, FailoverTime.Default, _side.Time, _log)
        {
            Sources = new(
                SoleReplica.Id, [Source.Address], _ => true, _side.Cluster.Proposer, _side.Time, NullLogger<SourceAddresses>.Instance),
            IsWitness = isWitness,
            OnlySources = false,
            MachineToken = 0,
            Floating = null,
        };
    }

    private Task<bool> RenewAsync(int afterMs = 50)
    {
        _side.Time.Advance(TimeSpan.FromMilliseconds(afterMs));
        return _holder.RenewAsync(CancellationToken.None);
    }

    /// <summary>Exchanges a heartbeat with the leader. Returns whether a request went with it.</summary>
    private bool Beat()
    {
        RaftFrame frame = new();
        _heartbeats.Leaving(_leader.Id, frame);
        if (frame.LeaseRequest is not { } request)
            return false;
        AddressLeaseResponse answer = new(LeaseCodec.Write(_answer!)) { Instance = request.Instance, AskedAt = request.AskedAt };
        _heartbeats.Received(_leader.Id, new() { LeaseAnswer = answer });
        return true;
    }
}
