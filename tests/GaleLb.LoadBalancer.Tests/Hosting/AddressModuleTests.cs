using System.Collections.Immutable;
using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Copies;
using GaleLb.DataPlane.Layout;
using GaleLb.DataPlane.Native;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Addresses;
using GaleLb.LoadBalancer.Copies;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;

namespace GaleLb.LoadBalancer.Tests.Hosting;

/// <summary>The only replica of a cluster, with one service address and no nodes, under each kind of failover.</summary>
public sealed class AddressModuleTests : IAsyncLifetime
{
    private static readonly IPAddress Vip = IPAddress.Parse("192.0.2.1"), Source = IPAddress.Parse("10.98.2.51");

    private readonly NodeSide _side = new(services: "[[services]]\nname = 'web'\nport = 80\naddresses = ['192.0.2.1']");
    private readonly EmptyCopier _copier = new();
    private MemoryDataPlane _memory = null!;
    private ScriptedDataPlane _kernel = null!;
    private DataPlaneModule _plane = null!;
    private AddressModule _module = null!;

    private bool IsRouted => _memory.Routed.Any(lease => lease.Until > _memory.LeaseClock);

    public Task InitializeAsync()
    {
        _side.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        return Task.CompletedTask;
    }

    public async Task DisposeAsync()
    {
        await _module.DisposeAsync();
        await _plane.DisposeAsync();
        await _side.DisposeAsync();
    }

    [Theory]
    [InlineData(AddressFailover.None, false, false, "")]
    [InlineData(AddressFailover.Arp, false, false, "AddressHolder ProgramLink FloatingChecker")]
    [InlineData(AddressFailover.Arp, true, false, "FlowSender AddressHolder ProgramLink FloatingChecker")]
    [InlineData(AddressFailover.Bgp, false, false, "BgpSessionMonitor AddressAnnouncer")]
    [InlineData(AddressFailover.Bgp, true, false, "FlowSender AddressHolder BgpSessionMonitor AddressAnnouncer")]
    [InlineData(AddressFailover.Bgp, false, true, "AddressHolder")]
    public void Parts_ByConfiguration_AreOnlyThoseThatItNeeds(AddressFailover failover, bool copies, bool isWitness, string parts)
    {
        Create(failover, copies, isWitness);

        IEnumerable<PeriodicWork> needed = _module.Parts.Where(part => part is not (ServingMonitor or WithdrawalLeader or RemovedSources));
        string.Join(' ', needed.Select(part => part.GetType().Name)).Should().Be(parts);
    }

    [Theory]
    [InlineData(AddressFailover.None, "", true)]
    [InlineData(AddressFailover.None, "no link", true)]
    [InlineData(AddressFailover.None, "witness", false)]
    [InlineData(AddressFailover.None, "stopping", false)]
    [InlineData(AddressFailover.Arp, "", true)]
    [InlineData(AddressFailover.Arp, "no link", false)]
    [InlineData(AddressFailover.Arp, "dead_man", false)]
    [InlineData(AddressFailover.Arp, "old table", false)]
    [InlineData(AddressFailover.Arp, "no copies yet", false)]
    public async Task Fitness_ByFailoverAndObstacle_SaysWhetherItTakesAddresses(AddressFailover failover, string obstacle, bool takes)
    {
        Create(failover, copies: obstacle == "no copies yet", isWitness: obstacle == "witness", isBehind: obstacle == "old table");
        _side.Meet(new Introduction { MemberId = 0x22, Address = "127.0.0.2:9090", TakesFlows = true });
        _kernel.CanHoldAddresses = obstacle != "no link";
        _kernel.RefuseNewFlows(obstacle == "dead_man");
        if (obstacle == "stopping")
            await _module.HandOverAsync(TimeSpan.Zero);

        await RunAsync<ServingMonitor>();

        _side.Facts.Fitness.View.Own.TakesAddresses.Should().Be(takes);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Fitness_WithBgpAndADefaultRoute_StillNeedsTheLink(bool hasLink)
    {
        await using WatchedPaths paths = new(failover: AddressFailover.Bgp);
        await paths.RunAsync(2);
        Create(AddressFailover.Bgp, paths: paths);
        _kernel.CanHoldAddresses = hasLink;

        await AnnounceAsync();
        await RunAsync<ServingMonitor>();

        (IsRouted, _side.Facts.Fitness.View.Own.TakesAddresses).Should().Be((hasLink, hasLink));
    }

    [Fact]
    public async Task Bgp_WithSourceAddresses_BeginsWithTheirLeasesAndContinuesWhileItHasThem()
    {
        Create(AddressFailover.Bgp, copies: true);
        _memory.HoldAddresses([new ServiceAddressLease(Source, TimeSpan.MaxValue)]);
        await AnnounceAsync();
        IsRouted.Should().BeFalse();

        _copier.Sources = [GaleAddress.From(Source)];
        await AnnounceAsync();
        _copier.Sources = [];
        await AnnounceAsync();
        IsRouted.Should().BeTrue();

        _memory.HoldAddresses([]);
        await AnnounceAsync();
        IsRouted.Should().BeFalse();
    }

    /// <param name="rounds">
    /// The daemon's number of connections in each round; "-" without a daemon, "m" for a marked one at another port, and "!" for an error.
    /// </param>
    [Theory]
    [InlineData("1", true)]
    [InlineData("121", true)]
    [InlineData("0", false)]
    [InlineData("011", false)]
    [InlineData("0111", true)]
    [InlineData("01122", false)]
    [InlineData("1-", false)]
    [InlineData("0!", true)]
    [InlineData("-111", true)]
    [InlineData("0m", true)]
    [InlineData("m0", false)]
    public async Task Bgp_DaemonHasNoSession_KeepsItsAddressesButRelievesNobody(string rounds, bool takes)
    {
        Create(AddressFailover.Bgp);
        foreach (char round in rounds)
        {
            _kernel.Bgp = () => round switch
            {
                '-' => default,
                'm' => new(Listens: true, Connections: 0) { HasMarkedConnection = true },
                '!' => throw new BpfException("no tcp_diag", errno: 2),
                _ => new(Listens: true, round - '0'),
            };
            await RunAsync<BgpSessionMonitor>();
        }

        await AnnounceAsync();
        await RunAsync<ServingMonitor>();

        FitnessView view = _side.Facts.Fitness.View;
        (IsRouted, view.Own.TakesAddresses).Should().Be((true, takes));
        UnservedAddresses.ServedHere(_kernel, view).Should().HaveCount(takes ? 1 : 0);
        AddressFindings.OfRoutes(view, _side.Facts.Fitness.Decision).Select(finding => finding.Code)
            .Should().Equal(takes ? [] : ["bgp_session_missing"]);
    }

    [Fact]
    public async Task Bgp_NoDaemonWasEverSeen_TakesClientsWithANote()
    {
        Create(AddressFailover.Bgp);
        await RunAsync<BgpSessionMonitor>();
        await AnnounceAsync();
        await RunAsync<ServingMonitor>();

        (FitnessView view, ServingDecision decision) = (_side.Facts.Fitness.View, _side.Facts.Fitness.Decision);
        (IsRouted, view.Own.TakesAddresses).Should().Be((true, true));
        UnservedAddresses.ServedHere(_kernel, view).Should().ContainSingle();
        AddressFindings.OfRoutes(view, decision).Select(one => $"{one.Code} {one.Severity}").Should().Equal("bgp_session_missing Note");
        AddressFindings.OfRoutes(view with { Own = view.Own with { LacksSession = true } }, decision)
            .Select(one => $"{one.Code} {one.Severity}").Should().Equal("bgp_session_missing Risk");
    }

    [Fact]
    public async Task Bgp_SessionsChangeOrCannotBeRead_LogsEachOnce()
    {
        Create(AddressFailover.Bgp);
        ToldLogger<BgpSessionMonitor> log = new();
        await using BgpSessionMonitor monitor = new(_kernel, _side.Time, log);

        foreach (char round in "001111!!")
        {
            _kernel.Bgp = () => round switch
            {
                '!' => throw new BpfException("no tcp_diag", errno: 2),
                _ => new(Listens: true, round - '0'),
            };
            await monitor.RunOnceAsync(CancellationToken.None);
        }

        log.Lines.SkipLast(1).Should().Equal("The routing daemon has no BGP session", "The routing daemon has a BGP session");
        log.Warnings.Should().ContainSingle().Which.Should().Match("Drains of other replicas cannot wait*no tcp_diag*");
    }

    [Fact]
    public async Task Bgp_LinkIsLost_WithdrawsTheRoutes()
    {
        Create(AddressFailover.Bgp);
        await AnnounceAsync();
        IsRouted.Should().BeTrue();

        _kernel.CanHoldAddresses = false;
        await AnnounceAsync();

        IsRouted.Should().BeFalse();
    }

    [Theory]
    [InlineData(false, true)]
    [InlineData(true, false)]
    public async Task HandOver_WithBgp_KeepsTheRoutesUnlessOthersContinueTheConnections(bool copies, bool staysRouted)
    {
        Create(AddressFailover.Bgp, copies);
        _copier.Sources = [GaleAddress.From(Source)];
        await AnnounceAsync();

        Task handOver = _module.HandOverAsync(TimeSpan.Zero);
        // The other replicas are told first, on another thread.
        await (copies ? _side.Time.UntilDueAsync(RoutedAddresses.Withdrawal) : handOver);

        IsRouted.Should().Be(staysRouted);
        _side.Time.Advance(RoutedAddresses.Withdrawal);
        await handOver;
        _module.Parts.Should().NotContain(part => part is FlowSender);
    }

    [Theory]
    [InlineData(false, 1)]
    [InlineData(true, 2)]
    public async Task Rounds_WithArp_HoldsTheAddressesUntilTheHandOver(bool copies, int addresses)
    {
        Create(AddressFailover.Arp, copies);
        await RunAsync<ServingMonitor>();
        AddressHolder holder = _module.Parts.OfType<AddressHolder>().Single();

        for (int round = 0; round < 100; round++)
        {
            _side.Time.Advance(FailoverTime.Default.Interval);
            await holder.RunOnceAsync(CancellationToken.None);
        }

        _memory.HeldAddresses.Should().HaveCount(addresses);
        await _module.HandOverAsync(TimeSpan.Zero);
        _memory.HeldAddresses.Should().BeEmpty();
    }

    private void Create(
        AddressFailover failover, bool copies = false, bool isWitness = false, bool isBehind = false, WatchedPaths? paths = null)
    {
        DataPlaneOptions options = new(_side.File.Started.DataPlane)
        {
            MemberId = "m",
            PublicInterface = "pub",
            PrivateInterface = "priv",
            XdpMode = XdpMode.Off,
            IsWitness = isWitness,
            SourceAddresses = [Source],
        };
        _memory = new MemoryDataPlane(options, _side.Time);
        _kernel = new ScriptedDataPlane(_memory) { Copier = copies ? _copier : null, Public = paths };
        ReplicaContext context = _side.Context with
        {
            File = new FileSettings(_side.File.Started with { PublicInterface = new("pub", failover) }),
            DataPlane = _kernel,
            PlaneOptions = options,
        };
        _plane = new DataPlaneModule(context);
        _side.Facts.CatchUp.Publish(isBehind ? _side.Store.AppliedIndex.Next() : _side.Store.AppliedIndex);
        _plane.Tables.Release();
        _plane.Tables.Reconcile();
        _module = new AddressModule(context, _plane, _side.Cluster, paths?.Monitor);
    }

    private async Task AnnounceAsync()
    {
        await RunAsync<ServingMonitor>();
        await RunAsync<AddressAnnouncer>();
    }

    private async Task RunAsync<T>()
        where T : PeriodicWork
    {
        _side.Time.Advance(TimeSpan.FromMilliseconds(250));
        foreach (T part in _module.Parts.OfType<T>())
            await part.RunOnceAsync(CancellationToken.None);
    }

    private sealed class EmptyCopier : IFlowCopier
    {
        public ImmutableHashSet<GaleAddress> Sources { get; set; } = [];
        public ImmutableHashSet<GaleAddress> AllSources => Sources;
        public int Sets => 0;
        public uint NowMs => 0;

        public void ReadChanged(ICollection<FlowRecord> found, int ageMs) => throw new NotSupportedException();

        public void ReadSets(int first, int count, ImmutableHashSet<GaleAddress> from, ICollection<FlowRecord> found) =>
            throw new NotSupportedException();

        public ushort NextNumber() => throw new NotSupportedException();

        public int Insert(ReadOnlySpan<FlowRecord> flows, ushort copied) => throw new NotSupportedException();

        public void Forget(IReadOnlySet<GaleAddress> from, ushort current, uint sinceMs, Predicate<GaleAddress> isSpared) =>
            throw new NotSupportedException();
    }
}
