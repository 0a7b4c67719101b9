using System.Net;
using GaleLb.LoadBalancer.Cluster;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class FileReloaderTests : IAsyncLifetime
{
    private const string Web = "[[services]]\nname = 'web'\nport = 80\n";
    private const string Db = "[[services]]\nname = 'db'\nport = 5432\n";
    private const string OtherAddress = "10.98.2.2:9090";

    private static readonly MemberId Other = new(0x12);

    private readonly string _path = Path.GetTempFileName();
    private readonly ManualTime _time = new();
    private readonly ClusterMachine _machine = new(new LogClock(new ManualTime()));
    private readonly Stack<IAsyncDisposable> _parts = [];
    private readonly SoleReplica _replica;
    private FileSettings _running = null!;
    private FileReloader _reloader = null!;
    private PeerHandshake _handshake = null!;
    private MemberDigests _members = null!;
    private DateTime _written = DateTime.UnixEpoch;

    public FileReloaderTests() => _replica = new SoleReplica(_machine)
    {
        Membership = new([new(SoleReplica.Id, SoleReplica.Address, MemberRole.Voter), new(Other, OtherAddress, MemberRole.Voter)]),
    };

    private IEnumerable<string> Services => _machine.State.Services.Keys;

    public Task InitializeAsync()
    {
        _replica.Apply(new Bootstrap(new ClusterId(0xC1), 42, Settings(Web)));
        _replica.Apply(new RaiseStateVersion(ClusterState.StateVersionMax));
        return StartAsync(Web);
    }

    public async Task DisposeAsync()
    {
        while (_parts.TryPop(out IAsyncDisposable? part))
            await part.DisposeAsync();
        File.Delete(_path);
    }

    [Fact]
    public async Task Round_AFileLikeTheCluster_WritesAndSaysNothing()
    {
        await EditAsync(Web + "# a comment\n");

        _machine.AppliedIndex.Value.Should().Be(2);
        _reloader.Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task Restart_WithAnEditedFile_WarnsUntilAReloadAppliesIt()
    {
        await StartAsync(Web + Db);
        Services.Should().Equal("web");
        _reloader.Warnings.Should()
            .Equal($"{_path} has changes that are not in effect: services.db. To apply them: systemctl reload gale-lb");

        (await ReloadAsync()).Lines.Should().Equal("added service db, port 5432");

        Services.Should().Equal("db", "web");
        _reloader.Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task Reload_OneKeyChanged_KeepsLaterChangesOfTheOthers()
    {
        Apply(Web + "hash = 'source'\n" + Db);
        _replica.Apply(new ReplaceService(_machine.State.Services["web"].Definition with { ProxyProtocol = true }));
        await EditAsync(Web + "slow_start = '30s'\n");

        (await ReloadAsync()).Lines[0].Should().Be("changed service web: slow_start from default to \"30s\"");

        Services.Should().Equal("db", "web");
        _machine.State.Services["web"].Definition.Should().Match<ServiceDefinition>(s => s.Hash == HashPolicy.Source && s.ProxyProtocol);
        _reloader.Warnings.Should().ContainSingle().Which.Should()
            .Contain("services.db, services.web.hash, services.web.proxy_protocol").And.Contain($"galectl apply {_path}");
    }

    [Fact]
    public async Task Reload_OfPools_AddsChangesAndRemovesThemAndKeepsOneThatWasApplied()
    {
        Apply(Web + Pool("applied", "198.51.100.1"));

        foreach ((string pools, string line) in new[]
        {
            (Pool("a", "192.0.2.1"), "added pool a, addresses 192.0.2.1"),
            (Pool("a", "192.0.2.0/24"), "changed pool a: addresses from [\"192.0.2.1\"] to [\"192.0.2.0/24\"]"),
            ("", "removed pool a, addresses 192.0.2.0/24"),
        })
        {
            await EditAsync(Web + pools);
            (await ReloadAsync()).Lines[0].Should().Be(line);
        }

        _machine.State.Pools.Defined.Select(pool => pool.Name).Should().Equal("applied");

        static string Pool(string name, string addresses) => $"[[pools]]\nname = '{name}'\naddresses = ['{addresses}']\n";
    }

    /// <summary>The file reaches the cluster by a reload, by galectl apply, or not at all.</summary>
    [Theory]
    [InlineData("reload")]
    [InlineData("apply")]
    [InlineData("join")]
    public async Task Reload_OfAnUnchangedFile_UndoesNoLaterChange(string way)
    {
        if (way == "join")
        {
            _replica.Apply(new ApplySettings(Settings(Web + "hash = 'source'\n"), [new(Other, "")], Prune: false, Force: false));
            await StartAsync(Web + Db);
        }
        else
        {
            await EditAsync(Web + Db);
            if (way == "reload")
                await ReloadAsync();
            else
                Apply(Web + Db);
            await _reloader.RunOnceAsync(CancellationToken.None);
        }

        Apply(Web);
        (await ReloadAsync()).IsOk.Should().BeTrue();
        await StartAsync(Web + Db);
        (await ReloadAsync()).IsOk.Should().BeTrue();

        Services.Should().Equal("web");
    }

    [Theory]
    [InlineData(Web + Db + "port = = 1\n", "*:17:*")]
    [InlineData(Web + "[[services]]\nname = 'mail'\nport = 25\n", "*services.mail.port: service 'added' is already at self:25/tcp")]
    public async Task Reload_OfAWrongFile_FailsAndSaysSoInTheStatus(string services, string reason)
    {
        _replica.Apply(new AddService(Settings("[[services]]\nname = 'added'\nport = 25\n").Services[0]));
        await EditAsync(services);

        ReloadResult result = await ReloadAsync();

        result.IsOk.Should().BeFalse();
        result.Lines.Should().ContainSingle().Which.Should().Match(reason);
        _reloader.Warnings[0].Should().Match(reason);
        Services.Should().Equal("added", "web");
    }

    [Fact]
    public async Task Reload_WithAKeyOfThisReplica_AppliesTheRestAndNamesIt()
    {
        await EditAsync("lease_reads = true\n" + Db);

        (await ReloadAsync()).Lines.Should().Equal(
            "removed service web, port 80", "added service db, port 5432",
            $"{_path} has changes that need a restart (systemctl restart gale-lb): load_balancer_quorum.lease_reads");
    }

    [Theory]
    [InlineData("10.98.1.1", "")]
    [InlineData("203.0.113.10", "203.0.113.10")]
    public async Task Reload_AServiceAddress_IsAppliedUnlessItIsThisReplicasOwn(string written, string applied)
    {
        await EditAsync(Web + $"addresses = ['{written}']\n" + Db);

        (await ReloadAsync()).IsOk.Should().BeTrue();

        string.Join(',', _machine.State.Services["web"].Definition.Addresses).Should().Be(applied);
        _reloader.Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task Handshake_AfterApplies_AcceptsTheFormerFileOfAMemberFromThatMemberAlone()
    {
        Introduction other = new() { MemberId = Other.Value, Address = OtherAddress, ConfigDigest = _running.Digest, StateVersionMax = 99 };
        other.Consensus = _handshake.Own().Consensus;
        Apply(Db);
        Apply(Web + Db);
        await EditAsync(Web + "hash = 'source'\n");
        await ReloadAsync();

        _handshake.Check(other).Refusal.Should().BeNull();
        _running.Digest.Should().Be(SettingsDigest.Of(Settings(Web + "hash = 'source'\n")));
        _handshake.Check(new Introduction(other) { MemberId = 0x13, Address = "10.98.2.3:9090" }).Refusal.Should().Contain("differs");
        _handshake.Check(new Introduction(other) { ConfigDigest = _running.Digest }).Refusal.Should().Contain("differs");
    }

    private static ClusterSettings Settings(string services) => SampleOptions.Of(services: services).ToClusterSettings();

    private void Apply(string services) =>
        _replica.Apply(new ApplySettings(Settings(services), _members.List(), Prune: false, Force: false)).IsOk.Should().BeTrue();

    private Task<ReloadResult> ReloadAsync() => _reloader.ReloadAsync(CancellationToken.None);

    private async Task EditAsync(string services)
    {
        await File.WriteAllTextAsync(_path, SampleOptions.Text(enforce: true, services: services));
        File.SetLastWriteTimeUtc(_path, _written = _written.AddSeconds(1));
        await _reloader.RunOnceAsync(CancellationToken.None);
    }

    private Task StartAsync(string services)
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "10.98.2.1:5555", "1.0");
        PeerNetwork network = new(identity, new PeerDirectory(), tls: null, _time, NullLogger<PeerNetwork>.Instance);
        TableView view = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        _running = new FileSettings(SampleOptions.Of(enforce: true, services: services));
        _handshake = new PeerHandshake(identity, _running, () => _replica.Status, _machine, () => view);
        _members = new MemberDigests(_replica, _running, network.Directory, _handshake);
        _reloader = new FileReloader(
            _path, _running, _machine, _replica, new CommandProposer(_replica, network, _machine.Clock, _time), _members, _ => null,
            () => [IPAddress.Parse("10.98.1.1")], _time, NullLogger<FileReloader>.Instance);
        _parts.Push(network);
        _parts.Push(_reloader);
        return EditAsync(services);
    }
}
