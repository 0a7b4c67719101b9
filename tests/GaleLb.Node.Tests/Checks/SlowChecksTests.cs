using System.Net;
using System.Net.Sockets;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class SlowChecksTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    [Fact]
    public async Task Run_OneServerHangs_ChecksTheOtherMeanwhileAndCountsEachFailureOnce()
    {
        using TcpListener slow = new(IPAddress.Loopback, 0);
        using LocalPort web = new();
        slow.Start();
        web.Open();
        ManualTime time = new();
        HealthCheckOptions settings = new() { Interval = Interval, Timeout = TimeSpan.FromDays(30), Fall = 2 };
        await using NodeChecks checks = new(TestOptions.Create() with { HealthCheck = settings }, time, _ => { }, _ => { });
        ServiceConfig db = new(Service("db", ((IPEndPoint)slow.LocalEndpoint).Port)) { Check = new() { Type = "tcp", Expect = "+" } };
        Task first = checks.UseAsync([db, Service("web", web.Number)], IPAddress.Loopback, CancellationToken.None);
        using (Socket answering = await slow.AcceptSocketAsync())
            await answering.SendAsync("+"u8.ToArray());
        await first;

        using Socket hanging = await NextCheckAsync();
        web.Close();
        await RunUntilAsync(() => checks.Latest.NotServing is ["web"]);
        slow.Pending().Should().BeFalse("checks of one server do not overlap");

        hanging.Shutdown(SocketShutdown.Both);
        using Socket hangingAgain = await NextCheckAsync();
        web.Open();
        await RunUntilAsync(() => checks.Latest is { Status: ServingStatus.Serving, NotServing: [] });

        hangingAgain.Shutdown(SocketShutdown.Both);
        await RunUntilAsync(() => checks.Latest.NotServing is ["db"]);

        async Task<Socket> NextCheckAsync()
        {
            await RunUntilAsync(slow.Pending);
            return await slow.AcceptSocketAsync();
        }

        async Task RunUntilAsync(Func<bool> condition)
        {
            while (!condition())
            {
                await time.UntilAsync(() => time.NextDue <= Interval);
                time.Advance(Interval);
                await Task.Yield();
            }
        }
    }

    [Fact]
    public async Task Run_SilentServer_HasAResultOnlyAtTheTimeout()
    {
        using ProbedServer server = new();
        ManualTime time = new();
        SlowChecks probes = new(server.Probe, Interval, 1.5 * Interval, time);
        CheckTarget[] targets = [new(new() { Expect = "+" }, server.EndPoint)];

        Task<CheckResult?[]> round = probes.RunAsync(targets, CancellationToken.None);
        time.Advance(Interval);
        (await round)[0].Should().BeNull();

        round = probes.RunAsync(targets, CancellationToken.None);
        time.Advance(Interval / 2);
        (await round)[0]!.Value.Detail.Should().Contain("answer in time");
    }

    [Fact]
    public async Task Use_SlowFirstCheck_AsksForADrainUntilItPassesButNotAfterOtherChanges()
    {
        using ProbedServer server = new();
        ManualTime time = new();
        HealthCheckOptions settings = new() { Interval = Interval, Timeout = TimeSpan.FromDays(30), Fall = 1 };
        await using NodeChecks checks = new(TestOptions.Create() with { HealthCheck = settings }, time, _ => { }, _ => { });
        ServiceConfig db = new(Service("db", server.EndPoint.Port)) { Check = new() { Type = "tcp", Expect = "+" } };

        Task first = checks.UseAsync([db], IPAddress.Loopback, CancellationToken.None);
        using Socket slow = await server.AcceptAsync();
        time.Advance(Interval);
        await first;
        (checks.Latest is { Status: ServingStatus.Serving, Draining: ["db"], Awaited: ["db"] }).Should().BeTrue();

        await slow.SendAsync("+"u8.ToArray());
        while (checks.Latest is not { Status: ServingStatus.Serving, NotServing: [], Awaited: [] })
            await Task.Yield();

        Task second = checks.UseAsync([db, new(db) { Name = "new" }], IPAddress.Loopback, CancellationToken.None);
        using Socket again = await server.AcceptAsync();
        await time.UntilAsync(() => time.NextDue <= Interval);
        time.Advance(Interval);
        await second;
        (checks.Latest is { NotServing: ["new"], Draining: ["new"], Awaited: ["new"] }).Should().BeTrue();
    }

    private static ServiceConfig Service(string name, int port) =>
        new() { Name = name, Protocol = "tcp", Forwarding = "l4", TargetPort = (uint)port };
}
