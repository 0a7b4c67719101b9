using System.Net;
using System.Net.Sockets;
using GaleLb.LoadBalancer.Forwarding;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Tests.Support;
using GaleLb.State;
using GaleLb.State.Forwarding;
using GaleLb.State.Log;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>Tests with real connections that a replica names the reason why it cannot talk to a member that runs.</summary>
public sealed class LinkObstaclesTests : IDisposable
{
    private readonly Certificates _certificates = new();
    private readonly Certificates _strangers = new();
    private readonly ToldLogger<PeerNetwork> _told = new();
    private readonly ManualTime _time = new();
    private volatile string? _refusing;

    public LinkObstaclesTests() => _time.SetWrong(DateTimeOffset.UtcNow - _time.GetUtcNow());

    public void Dispose()
    {
        _certificates.Dispose();
        _strangers.Dispose();
    }

    [Theory]
    [InlineData("valid", "valid", null)]
    [InlineData("expired", "valid", "*this replica cannot use its own certificate CN=own*it expired at*")]
    [InlineData("foreign", "valid", "*this replica cannot use its own certificate CN=own*is no authority of*")]
    [InlineData("valid", "expired", "*its certificate CN=other is not accepted: it expired at*")]
    [InlineData("valid", "foreign", "*its certificate CN=other is not accepted: *is no authority of*")]
    [InlineData("valid", "misnamed", "*its certificate CN=other is not accepted: it does not name 127.0.0.1")]
    [InlineData("valid", "distrusting", "*ends them: it may not trust this replica's certificate*")]
    [InlineData("none", "valid", "*ends them: it may expect a certificate*")]
    [InlineData("valid", "none", "*accepts connections*")]
    public async Task Examine_WithTheseCertificates_NamesTheCause(string own, string other, string? cause)
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22), Identity("other", other));
        await using PeerNetwork network = Connect(peer, Identity("own", own));

        await network.Links.Single().ExamineAsync();

        string? obstacle = network.Directory.Find(peer.Address)!.Obstacle;
        if (cause is null)
            obstacle.Should().BeNull();
        else
            obstacle.Should().StartWith(peer.Address).And.Match(cause);
        _refusing.Should().Be(cause is null ? null : peer.Address);
    }

    [Theory]
    [InlineData(StatusCode.PermissionDenied, true)]
    [InlineData(StatusCode.Unavailable, false)]
    [InlineData(StatusCode.DeadlineExceeded, false)]
    public async Task Examine_TheCallFails_OnlyADenialPreventsABootstrap(StatusCode code, bool prevents)
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        peer.Introduced = () => throw new RpcException(new Status(code, "no"));
        await using PeerNetwork network = Connect(peer, tls: null);

        await network.Links.Single().ExamineAsync();

        _refusing.Should().Be(prevents ? peer.Address : null);
    }

    [Fact]
    [Trait("Category", "Extended")]
    public async Task IsSilence_APingOfHttpIsNotAnswered_IsTrue()
    {
        using TcpListener silent = new(IPAddress.Loopback, 0);
        silent.Start();
        TimeSpan shortest = TimeSpan.FromSeconds(1);
        using HttpClient client = new(
            new SocketsHttpHandler { UseProxy = false, KeepAlivePingDelay = shortest, KeepAlivePingTimeout = shortest });
        (client.DefaultRequestVersion, client.DefaultVersionPolicy) = (HttpVersion.Version20, HttpVersionPolicy.RequestVersionExact);

        Exception error = await Assert.ThrowsAsync<HttpRequestException>(() => client.GetAsync(new Uri($"http://{silent.LocalEndpoint}/")));

        LinkObstacles.IsSilence(new Status(StatusCode.Unavailable, "", error)).Should().BeTrue("{0}", error);
    }

    [Fact]
    public async Task Examine_AnObstacleLastsAndEnds_IsLoggedOnceAndForgotten()
    {
        await using PeerDouble peer = await PeerDouble.StartAsync(new MemberId(0x22));
        peer.Introduced = () => throw new RpcException(new Status(StatusCode.Unavailable, "starting"));
        await using PeerNetwork network = Connect(peer, tls: null);
        await _time.UntilDueAsync(TimeSpan.FromMilliseconds(100));
        PeerLink link = network.Links.Single();
        await link.ExamineAsync();
        _told.Lines.Should().BeEmpty("a replica that starts is no fault");

        // The link repeats its call on another thread, so the clock moves only while it waits.
        for (int delayMs = 100; delayMs < 1000; delayMs *= 2)
        {
            _time.Advance(TimeSpan.FromMilliseconds(delayMs));
            await _time.UntilDueAsync(TimeSpan.FromMilliseconds(Math.Min(2 * delayMs, 1000)));
        }
        _time.Advance(TimeSpan.FromMilliseconds(500));
        await link.ExamineAsync();
        await link.ExamineAsync();

        _told.Lines.Should().Equal($"Replica {peer.Address} runs, but answers Unavailable: starting");
        peer.Introduced = () => { };
        await link.ExamineAsync();
        network.Directory.Find(peer.Address)!.Obstacle.Should().BeNull();
    }

    [Fact]
    public async Task PortWatch_ThePortTakesNoMoreConnections_AcceptsUntilTheEarlierOneEnds()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        PortWatch watch = new((IPEndPoint)listener.LocalEndpoint, IPAddress.Loopback, TimeSpan.FromSeconds(1), _time);
        (await watch.AcceptsAsync(default)).Should().BeTrue();
        using Socket kept = await listener.AcceptSocketAsync();

        (await watch.AcceptsAsync(default)).Should().BeTrue();
        listener.Pending().Should().BeFalse("it needs no second connection");

        // The port stays bound through the accepted connection, so that no other test gets it.
        listener.Stop();
        kept.Shutdown(SocketShutdown.Send);
        using CancellationTokenSource late = new(TimeSpan.FromMinutes(1));
        while (await watch.AcceptsAsync(default))
            late.Token.ThrowIfCancellationRequested();
    }

    private TlsIdentity? Identity(string name, string kind) => kind switch
    {
        "valid" => _certificates.Issue(name),
        "expired" => _certificates.Issue(name, validFor: TimeSpan.FromHours(-1)),
        "misnamed" => _certificates.Issue(name, IPAddress.Parse("127.0.0.2")),
        "foreign" => Mixed(name, issuer: _strangers, trusted: _certificates),
        "distrusting" => Mixed(name, issuer: _certificates, trusted: _strangers),
        _ => null,
    };

    private static TlsIdentity Mixed(string name, Certificates issuer, Certificates trusted)
    {
        issuer.Issue(name);
        string path = Path.Combine(issuer.Folder, name);
        return TlsIdentity.Load(trusted.CaPath, $"{path}.pem", $"{path}.key", TimeProvider.System);
    }

    private PeerNetwork Connect(PeerDouble peer, TlsIdentity? tls)
    {
        ReplicaIdentity identity = new(IPEndPoint.Parse(SoleReplica.Address), [SoleReplica.Address], "127.0.0.1:5555", "1.0");
        PeerNetwork network = new(identity, new PeerDirectory(), tls, _time, _told) { ConnectionTimeout = TimeSpan.FromMinutes(2) };
        network.Refused += (address, _) => _refusing = address;
        StateStore store = new(new LogClock(_time));
        SoleReplica replica = new(store);
        replica.Membership = replica.Membership.With(new Member(peer.Id, peer.Address, MemberRole.Voter));
        TableView table = new(ForwardingTableBuilder.Derive(ClusterState.Empty), InKernel: false, Error: null);
        network.Start(
            SoleReplica.Id, new PeerHandshake(
                identity, new FileSettings(SampleOptions.Of()), replica, store, Given.View(() => table), Given.Heard(() => [])),
            _ => { }, addReport: _ => { });
        network.Follow(replica.Membership);
        return network;
    }
}
