using System.Net;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;
using Grpc.Core;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class ClusterKeyTests : IAsyncLifetime
{
    private readonly KeyedReplica _lb = new();

    public Task InitializeAsync() => _lb.StartAsync(new() { ClusterKeyFile = _lb.Key("a") });

    public async Task DisposeAsync() => await _lb.DisposeAsync();

    [Theory]
    [InlineData(1969)]
    [InlineData(1970)]
    [InlineData(2106)]
    [InlineData(9000)]
    public async Task Machine_WithAnyDate_VerifiesTheOthersAndIsAccepted(int year)
    {
        WrongClock clock = new(year);
        TlsIdentity replica = new KeyFile(_lb.Key("a"), clock).Issue([IPAddress.Loopback]);

        await _lb.ConnectAsync(replica, await _lb.CreateAsync("a", "node"));

        CertificateHealth.Of(replica, clock.GetUtcNow(), IPAddress.Loopback).Warnings.Should().BeEmpty();
    }

    [Fact]
    public async Task AnotherKey_IsNamedOnBothSides()
    {
        ClusterKey ours = ClusterKey.Read(_lb.Key("a")), theirs = ClusterKey.Read(_lb.Key("b"));

        await _lb.Awaiting(lb => lb.JoinAsync(ClusterToken.Create("a", theirs.Authority))).Should().ThrowAsync<RpcException>()
            .WithMessage($"*with cluster key {ours.Id} is not accepted: the token is of the cluster key {theirs.Id}*");

        (await _lb.Refused.Task).Should().Match($"it has the cluster key {theirs.Id}*this replica has {ours.Id}");
    }

    [Fact]
    public Task Server_WithTheRightNameFromAnotherAuthority_IsRejected() => _lb
        .Awaiting(lb => lb.ConnectAsync(TlsIdentity.OfKey(lb.Security.Tls!.Name, ClusterKey.Read(lb.Key("b")).Authority, null, lb.Time)))
        .Should().ThrowAsync<RpcException>().WithMessage("*is no authority of the cluster key*");

    [Theory]
    [InlineData("missing", "does not exist")]
    [InlineData("", "is a directory")]
    [InlineData("cut", "is damaged")]
    public async Task UnreadableKey_IsNamedOnBothSides(string file, string words)
    {
        await File.WriteAllTextAsync(_lb.Key("cut"), ClusterKey.Create()[..^40]);

        await _lb.Awaiting(lb => KeyFile.RequireAsync(Path.Combine(lb.Folder, file), IPAddress.Loopback, lb.Identity.Peers, lb.Time))
            .Should().ThrowAsync<InvalidDataException>().WithMessage($"the cluster key *{file} {words}*");

        (await _lb.Refused.Task).Should().StartWith("it cannot read its cluster key");
    }

    [Fact]
    public void File_ChangedWhileTheReplicaRuns_IsNamedUnlessItIsTheSameKey()
    {
        string path = _lb.Key("a");

        After($"\uFEFF# ours\n{File.ReadAllText(path)}".ReplaceLineEndings("\r\n")).Should().BeEmpty();
        After(ClusterKey.Create()).Should().ContainMatch("*now has the cluster key*");
        After("").Should().ContainMatch("this replica would not start again*");

        IEnumerable<string> After(string content)
        {
            File.WriteAllText(path, content);
            _lb.Time.Advance(CertificateWatch.Interval);
            return [.. _lb.Security.ReadFindings().Select(finding => finding.Message)];
        }
    }

    [Theory]
    [InlineData("http://127.0.0.1:5555/a%2Fb?c", true)]
    [InlineData("http://localhost:5555/a%2Fb?c", true)]
    [InlineData("http://127.0.0.1:5556/", false)]
    [InlineData("http://127.0.0.2:5555/", false)]
    [InlineData("http://[::1]:5555/", false)]
    public async Task LocalToken_IsSentOnlyToItsReplica(string url, bool isSent)
    {
        using HttpRequestMessage request = new(HttpMethod.Get, url);

        await using (new LocalTokenFile(_lb.Folder, 5555, "secret"))
        {
            LocalToken.AddTo(request, _lb.Folder);
            FileExposure.Find(LocalToken.PathOf(_lb.Folder, 5555), isSecret: true).Should().BeNull();
        }

        (request.Headers.Authorization?.Parameter, request.RequestUri!.AbsoluteUri)
            .Should().Be(isSent ? ("secret", "http://127.0.0.1:5555/a%2Fb?c") : (null, url));
        LocalToken.Find(_lb.Folder, new(url)).Should().BeNull();
    }

    [Fact]
    public async Task LocalToken_CannotBeWritten_IsAFinding()
    {
        await using LocalTokenFile file = new(_lb.Key("a"), 5555, "secret");

        file.Read().Should().ContainSingle().Which.Code.Should().Be("local_token_missing");
    }

    private sealed class WrongClock(int year) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => new(year, 1, 1, 0, 0, 0, TimeSpan.Zero);
    }
}
