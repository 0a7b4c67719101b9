using System.Collections.Immutable;
using System.Net.Sockets;
using System.Text;
using GaleLb.Consensus;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform;
using GaleLb.State.Log;
using GaleLb.State.Nodes;

namespace GaleLb.LoadBalancer.Tests.Hosting;

public sealed class SystemdStatusReporterTests : IDisposable
{
    private readonly LatestFindings _findings = new(new ManualTime());
    private readonly string _name = $"gale-watch-{Guid.NewGuid():N}";
    private readonly Socket _systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly SystemdNotifier _notifier;
    private readonly ToldLogger<SystemdStatusReporter> _log = new();
    private ReplicaStatus _status = Status(RaftRole.Follower, leaderContact: false);
    private long _turns;

    public SystemdStatusReporterTests()
    {
        _systemd.Bind(new UnixDomainSocketEndPoint($"\0{_name}"));
        _notifier = SystemdNotifier.FromEnvironment(v => v == "NOTIFY_SOCKET" ? $"@{_name}" : v == "WATCHDOG_USEC" ? "9000000" : null, 1)!;
    }

    public void Dispose()
    {
        _notifier.Dispose();
        _systemd.Dispose();
    }

    [Fact]
    public async Task Round_WithAnOutage_NamesIt()
    {
        await using SystemdStatusReporter watch = Watch();
        _findings.Publish(_findings.View with { Visible = [VisibleFinding.Of(new(FindingCode.AddressUnserved, ""), "a")] });

        watch.Round();

        Received().Should().ContainMatch("*STATUS=No leader; clients fail*: address_unserved*");
    }

    [Fact]
    public async Task Round_WhileTheReplicaTakesTurns_SaysAlive()
    {
        await using SystemdStatusReporter watch = Watch();
        for (int round = 0; round < 3; round++)
        {
            _turns++;
            watch.Round();
        }

        Received().Count(d => d == "WATCHDOG=1").Should().Be(3);
    }

    [Fact]
    public async Task Round_WhenTheReplicaStandsStill_IsSilent()
    {
        await using SystemdStatusReporter watch = Watch();
        watch.Round();
        Received();

        watch.Round();
        watch.Round();

        Received().Should().BeEmpty("systemd is to end a process whose replica hangs");
    }

    [Fact]
    public async Task Round_OnChangesOnly_ReportsTheStatus()
    {
        await using SystemdStatusReporter watch = Watch();
        watch.Round();
        watch.Round();
        _status = Status(RaftRole.Leader, leaderContact: true);
        watch.Round();

        Received().Where(d => d.StartsWith("STATUS=", StringComparison.Ordinal)).Should().Equal(
            "STATUS=No leader", "STATUS=Leads in term 4; 2 of 3 nodes routable");
    }

    [Theory]
    [InlineData(true, "Waiting: for two replicas")]
    [InlineData(false, "Follows 10.98.2.2:9090 in term 4; 2 of 3 nodes routable")]
    public async Task Round_OfAFollower_SaysWhomItWaitsForOrFollows(bool isWaiting, string text)
    {
        await using SystemdStatusReporter watch = Watch();
        _status = Status(RaftRole.Follower, leaderContact: true) with
        {
            Leader = new MemberId(2),
            Membership = new([new Member(new MemberId(2), "10.98.2.2:9090", MemberRole.Voter)]),
            Bootstrap = new BootstrapStatus(isWaiting, "for two replicas"),
        };

        watch.Round();

        Received().Should().Contain($"STATUS={text}");
    }

    [Fact]
    public async Task Round_SystemdWithoutAWatchdogListensLate_LogsOnceAndRepeatsOnlyTheStatus()
    {
        using SystemdNotifier notifier = SystemdNotifier.FromEnvironment(v => v == "NOTIFY_SOCKET" ? $"@{_name}-late" : null, 1)!;
        using Socket late = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
        await using SystemdStatusReporter watch = Watch(notifier);
        watch.Round();
        watch.Round();

        late.Bind(new UnixDomainSocketEndPoint($"\0{_name}-late"));
        watch.Round();

        _log.Lines.Should().ContainSingle().Which.Should().StartWith("systemd cannot be notified of \"STATUS=");
        late.Available.Should().BePositive();
    }

    private SystemdStatusReporter Watch(SystemdNotifier? notifier = null) => new(
        notifier ?? _notifier, () => _turns, () => _status, () => new NodeTally(3, 1, 2, 0, 0, 0, 0, 2), _findings,
        new ManualTime(), _log);

    private static ReplicaStatus Status(RaftRole role, bool leaderContact) => new(
        new MemberId(1), role, new Term(4), MemberId.None, default, default, default, default, default, Membership.Empty,
        ImmutableArray<MemberProgress>.Empty, leaderContact, false, new BootstrapStatus(false, ""));

    private List<string> Received()
    {
        List<string> datagrams = [];
        byte[] datagram = new byte[4096];
        while (_systemd.Available > 0)
            datagrams.Add(Encoding.UTF8.GetString(datagram, 0, _systemd.Receive(datagram)));
        return datagrams;
    }
}
