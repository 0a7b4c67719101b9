using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Peers;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Platform.Credentials;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Log;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace GaleLb.LoadBalancer.Tests.Access;

public sealed class SecurityChangeTests : IAsyncLifetime
{
    private readonly KeyedReplica _lb = new();

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync() => await _lb.DisposeAsync();

    private LoadBalancerSecurityOptions FromPlain => new() { ClusterKeyFile = _lb.Key("a"), AcceptsPlain = true };

    private LoadBalancerSecurityOptions ToNextKey => FromPlain with { ClusterKeyFile = _lb.Key("b"), FormerClusterKeyFile = _lb.Key("a") };

    [Fact]
    public async Task PlainCaller_IsNamed_AndShutOutOnlyByForce()
    {
        await _lb.StartAsync(FromPlain);
        Func<Task> ended = await _lb.ConnectAsync(tls: null);
        await _lb.ReviewAsync();

        _lb.Security.ReadFindings().Single().Message.Should().EndWith("without TLS; they come from 127.0.0.1 (node port, no TLS)");
        (await FinishAsync()).Being(409)["detail"].Should().Contain("is still called by 127.0.0.1");
        (await FinishAsync("?force=true")).Being(200);

        await ended();
        await _lb.Awaiting(lb => lb.ConnectAsync(tls: null)).Should().ThrowAsync<RpcException>();
        _lb.Security.ReadFindings().Single().Code.Should().Be("security_leftover");
        _lb.Security.ReadFindings().Single().Message.Should().EndWith("is finished", "a current log knows whether it was reopened");
        (await FinishAsync()).Being(200);
    }

    [Theory]
    [InlineData(true, false)]
    [InlineData(false, true)]
    public async Task Token_OfAnotherKey_IsNamedUnlessThatKeyIsStillAccepted(bool acceptsFormer, bool isNamed)
    {
        await _lb.StartAsync(new() { ClusterKeyFile = _lb.Key("a") });
        await _lb.CreateAsync("old", "node");

        await using SecurityModule next = _lb.Module(
            new() { ClusterKeyFile = _lb.Key("b"), FormerClusterKeyFile = acceptsFormer ? _lb.Key("a") : null }, _lb.Api.Facts);

        next.ReadFindings().Any(finding => finding.Code == FindingCode.TokenOfOtherKey).Should().Be(isNamed);
    }

    [Fact]
    public async Task Finish_OutlastsARestartAndTheNextKey_UntilItIsReopened()
    {
        await _lb.StartAsync(FromPlain);
        await _lb.JoinAsync(await _lb.CreateAsync("present", "node"));
        (await FinishAsync()).Being(409)["detail"].Should().Contain("has only just started");
        await _lb.ReviewAsync(seconds: 10);
        (await FinishAsync()).Being(200);

        var restarted = _lb.Module(FromPlain);
        await restarted.Monitor!.RunOnceAsync(CancellationToken.None);

        restarted.Tls!.Change!.Fallbacks.Should().BeEmpty();
        _lb.Module(ToNextKey).Tls!.Change!.Fallbacks.Should().ContainSingle().Which!.Name.Should().Be(restarted.Tls.Name);
        (await _lb.Api.SendAsync("POST", "security/reopen")).Being(200);
        await _lb.ReviewAsync();
        await _lb.ConnectAsync(tls: null);
    }

    [Theory]
    [InlineData(null, "has no TLS yet", 409)]
    [InlineData("other", "uses other", 200)]
    public async Task Finish_BeforeAnotherMemberHasTheKey_IsRefused(string? credentials, string words, int byForce)
    {
        await _lb.StartAsync(FromPlain);
        _lb.Api.Replica.Membership = new([.. _lb.Api.Replica.Membership.Members, new(new(2), "10.98.2.2:9090", MemberRole.Voter)]);
        AccessReport? report = credentials is null ? null : new() { Credentials = credentials };
        _lb.Api.Meet(new() { MemberId = 2, Address = "10.98.2.2:9090", Access = report });

        (await FinishAsync()).Being(409)["detail"].Should().Contain($"replica 10.98.2.2:9090 {words}");
        (await FinishAsync("?force=true")).Being(byForce);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Api_DuringAChange_TakesPlainCallsUnlessOnlyTheKeyHasOpenedIt(bool isOpenedByKey)
    {
        await using ApiHarness api =
            await ApiHarness.StartAsync(new(), tls: _lb.Module(FromPlain).Tls, setup: new() { IsOpenedByKey = isOpenedByKey });
        using HttpClient plain = new(new SocketsHttpHandler { UseProxy = false });

        Exception? failure = await Record.ExceptionAsync(() => plain.GetStringAsync($"http://127.0.0.1:{api.Address.Port}/healthz"));

        (failure?.GetType()).Should().Be(isOpenedByKey ? typeof(HttpRequestException) : null);
    }

    [Fact]
    public async Task Finish_WhileTheFilesNameOtherCredentials_IsRefusedEvenByForce()
    {
        await _lb.StartAsync(FromPlain);
        string next = ClusterKey.Read(_lb.Key("b")).Id;
        _lb.Security.NoteFile(FromPlain);
        (await FinishAsync("?force=true")).Being(200)["detail"].Should().EndWith("revoked tokens: none");

        File.Copy(_lb.Key("b"), _lb.Key("a"), overwrite: true);

        await IsRefusedAsync(FromPlain, $"the cluster key {next}");
        await IsRefusedAsync(new() { ClusterKeyFile = _lb.Folder }, "a cluster key that it cannot read");
        await IsRefusedAsync(new() { CaFile = "a", CertificateFile = "b", KeyFile = "c" }, "your own certificates");
        await IsRefusedAsync(new(), "no TLS");

        async Task IsRefusedAsync(LoadBalancerSecurityOptions onDisk, string named)
        {
            _lb.Security.NoteFile(onDisk);
            (await FinishAsync("?force=true")).Being(409)["detail"].Should().Contain($"its files name {named}. First restart");
        }
    }

    [Fact]
    public async Task Finish_WhileAnotherMemberHasBegunTheNextChange_IsRefused()
    {
        await _lb.StartAsync(FromPlain);
        (await FinishAsync("?force=true")).Being(200);
        _lb.Api.Replica.Membership = new([.. _lb.Api.Replica.Membership.Members, new(new(2), "10.98.2.2:9090", MemberRole.Voter)]);
        (await FinishAsync()).Being(200);

        await IsRefusedAsync(new() { Credentials = "next" }, "", "uses next");
        await IsRefusedAsync(_lb.Module(ToNextKey).Monitor!.Report, "?force=true", "already uses");
        await IsRefusedAsync(new() { Credentials = _lb.Security.Tls!.Name, UnappliedCredentials = "next" }, "?force=true", "runs with");
        await IsRefusedAsync(new() { Credentials = "former", UnappliedCredentials = _lb.Security.Tls.Name }, "?force=true", "runs with");

        async Task IsRefusedAsync(AccessReport report, string query, string words)
        {
            _lb.Api.Meet(new() { MemberId = 2, Address = "10.98.2.2:9090", Access = report });
            (await FinishAsync(query)).Being(409)["detail"].Should().StartWith($"replica 10.98.2.2:9090 {words}");
        }
    }

    [Fact]
    public async Task Change_FinishedAndRemovedFromTheFile_LeavesNothing()
    {
        LoadBalancerSecurityOptions during = ToNextKey, after = during with { AcceptsPlain = false, FormerClusterKeyFile = null };
        await _lb.StartAsync(during);
        _lb.Security.NoteFile(after).Should().Be(during, "callers may still need both");
        (await FinishAsync("?force=true")).Being(200);
        _lb.Security.NoteFile(during).Should().Be(during);

        _lb.Security.NoteFile(after).Should().Be(after);
        File.Delete(during.FormerClusterKeyFile!);
        await _lb.ReviewAsync(seconds: 10);

        _lb.Security.ReadFindings().Should().BeEmpty();
        (await _lb.Api.SendAsync("POST", "security/reopen")).Being(200);
        _lb.Security.NoteFile(during).Should().Be(after, "another change needs a restart");
        await _lb.ReviewAsync();
        _lb.Security.Tls!.Change!.Fallbacks.Should().BeEmpty();
        await _lb.Awaiting(lb => lb.ConnectAsync(tls: null)).Should().ThrowAsync<RpcException>();
    }

    [Fact]
    public async Task NewKey_BeforeTheRestart_IsAFaultOnlyWithoutTheFormerOne()
    {
        await _lb.StartAsync(FromPlain);
        File.Copy(_lb.Key("a"), _lb.Key("former"), overwrite: true);
        File.Copy(_lb.Key("b"), _lb.Key("a"), overwrite: true);
        _lb.Security.CompareKeys().Should().ContainSingle().Which.Message.Should().Match("*until a restart*name it in former_cluster_key");

        _lb.Security.NoteFile(FromPlain with { FormerClusterKeyFile = _lb.Key("former") });

        var finding = _lb.Security.CompareKeys().Single();
        finding.Code.Should().Be("file_not_applied");
        finding.Message.Should().Contain("systemctl restart").And.NotContain("former_cluster_key");
    }

    [Fact]
    public async Task FormerKey_RemovedBeforeTheEnd_IsNamedUntilThen()
    {
        LoadBalancerSecurityOptions during = ToNextKey;
        await _lb.StartAsync(during);
        _lb.Security.NoteFile(during with { FormerClusterKeyFile = null });
        File.Delete(during.FormerClusterKeyFile!);
        await _lb.ReviewAsync(seconds: 10);

        _lb.Security.ReadFindings().Should().ContainSingle(finding => finding.Code == "certificate_fault")
            .Which.Message.Should().EndWith("put it back, or run `galectl security finish`");

        (await FinishAsync("?force=true")).Being(200);
        _lb.Security.ReadFindings().Should().NotContain(finding => finding.Code == "certificate_fault");
    }

    [Fact]
    public async Task TokenOfTheFormerKey_WorksUntilTheEnd()
    {
        await _lb.StartAsync(ToNextKey);
        var former = _lb.Module(FromPlain).Tokens!.Create("old", "node");
        _lb.Api.Replica.Apply(new AddToken(former.Record));
        Func<Task> ended = await _lb.JoinAsync(former.Token);
        await _lb.JoinAsync(await _lb.CreateAsync("new", "node"));
        await _lb.ReviewAsync();

        (await FinishAsync()).Being(409)["detail"].Should().Contain("(node port, former key)");
        string outcome = $"the cluster accepts only TLS with the cluster key {_lb.Security.Tls!.Name}";
        (await FinishAsync("?force=true&dry_run=true")).Being(200)["detail"].Should().Be($"{outcome}; revoked tokens: old");
        (await FinishAsync("?force=true")).Being(200)["detail"].Should().Be($"{outcome}; revoked tokens: old");
        (await FinishAsync()).Being(200)["detail"].Should().Be($"nothing to change; {outcome}");

        await ended();
        _lb.Security.Monitor!.Report.NodeTokens.Keys.Should().Equal("new");
        await _lb.Awaiting(lb => lb.JoinAsync(former.Token)).Should().ThrowAsync<RpcException>();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Caller_FallsBackOnlyDuringTheChange(bool serverHasFormerKey)
    {
        await _lb.StartAsync(new() { ClusterKeyFile = serverHasFormerKey ? _lb.Key("a") : null });
        string? token = serverHasFormerKey ? await _lb.CreateAsync("a", "node") : null;
        TlsIdentity caller = _lb.Module(ToNextKey).Tls!;
        Func<Task> ended = await _lb.ConnectAsync(caller, token);

        caller.Change!.Allow(plain: false, formerKey: false);

        await ended();
        await _lb.Awaiting(lb => lb.ConnectAsync(caller, token)).Should().ThrowAsync<RpcException>();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Connection_FromBeforeTheEnd_CanMakeNoFurtherCallOnAnyPort(bool hasFormerKey)
    {
        await _lb.StartAsync(ToNextKey with { AllowedNodes = [System.Net.IPNetwork.Parse("10.98.2.0/24")] });
        DefaultHttpContext call = new() { Connection = { RemoteIpAddress = new([10, 98, 2, 2]) }, Request = { Method = "GET" } };
        call.Features.Set(hasFormerKey ? _lb.Security.Tls!.Change!.Former : null);
        PeerAccess peers = new(
            _lb.Identity, Given.Members(() => Membership.Empty), () => ["10.98.2.2:9090"], mutualTls: true, _lb.Security.Refusals,
            _lb.Security.Monitor!.Callers, claimed: _ => { });
        Refusals().Should().NotContain(OpenCallers.Outdated).And.OnlyContain(refusal => refusal.Length > 0 == hasFormerKey);

        await FinishAsync("?force=true");

        Refusals().Should().AllBe(OpenCallers.Outdated);

        string[] Refusals() =>
            [peers.Check(call).Detail, _lb.Security.Nodes.Check(call).Detail, _lb.Security.Api.Refuse(call.Request)?.Message ?? ""];
    }

    [Fact]
    public async Task TokenOfTheFile_CountsOnlyWithoutTls()
    {
        await File.WriteAllTextAsync($"{_lb.Folder}/tokens", "old");
        await _lb.StartAsync(FromPlain with { NodeTokenFile = $"{_lb.Folder}/tokens" });

        await _lb.ConnectAsync(tls: null, "old");

        await _lb.Awaiting(lb => lb.ConnectAsync(tls: null)).Should().ThrowAsync<RpcException>();
        await _lb.Awaiting(lb => lb.ConnectAsync(lb.Security.Tls, "old")).Should().ThrowAsync<RpcException>();
    }

    [Fact]
    public async Task ReplicaWithoutAKey_CreatesNoTokenAndFinishesNothing()
    {
        await _lb.StartAsync(new());

        (await _lb.Api.SendAsync("POST", "tokens", """{"name":"a","role":"operator"}""")).Being(409);
        (await _lb.Api.SendAsync("POST", "security/finish?force=true")).Being(409);
    }

    [Fact]
    public void FormerKey_SameAsTheKey_IsNamed() => _lb.Invoking(lb => lb.Module(FromPlain with { FormerClusterKeyFile = lb.Key("a") }))
        .Should().Throw<InvalidDataException>().WithMessage("*expected two keys");

    private async Task<ApiAnswer> FinishAsync(string query = "")
    {
        ApiAnswer answer = await _lb.Api.SendAsync("POST", "security/finish" + query);
        await _lb.ReviewAsync();
        return answer;
    }
}
