using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using LoginOutcome = GaleLb.State.Services.LoginOutcome;
using LoginResult = GaleLb.State.Services.LoginResult;

namespace GaleLb.Node.Tests.Checks;

/// <summary>The test plays Redis for the checks of gale-node.</summary>
public sealed class DatabaseLoginsTests : IAsyncLifetime, IDisposable
{
    private const string Primary = "role:master\r\n", Standby = "role:slave\r\n", Full = "-ERR max number of clients reached\r\n";

    private readonly TcpListener _server = new(IPAddress.Loopback, 0);
    private readonly ManualTime _time = new();
    private readonly TimeSpan _interval;
    private readonly NodeChecks _checks;
    private volatile ServiceReport? _report;
    private Task? _started;

    public DatabaseLoginsTests()
    {
        Configuration.Options.NodeOptions options = TestOptions.Create(fall: 2);
        _interval = options.HealthCheck.Interval;
        _checks = new NodeChecks(options, _time, report => _report = report, _ => { });
        _server.Start();
    }

    private LoginResult Login => _checks.LoginsFor(_report!).Single();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _checks.DisposeAsync().AsTask();

    public void Dispose() => _server.Dispose();

    [Fact]
    public async Task Check_ServerBecomesFull_GoesOnServingAndSaysSo()
    {
        await AnswerAsync(Primary, Full, Full, Full);

        (_report!.Status, Login.Outcome).Should().Be((ServingStatus.Serving, LoginOutcome.Full));
        _report.NotServing.Should().BeEmpty();
        Login.Detail.Should().Contain("max number of clients");
        Login.BlockedAt.Should().Be(-2 * _interval);
    }

    [Fact]
    public async Task Check_ServerIsFullFromTheStart_LeavesTheVerdictToTheCluster()
    {
        await AnswerAsync(Full);

        (_report!.Status, Login.Outcome, Login.PassedAt).Should().Be((ServingStatus.NotServing, LoginOutcome.Full, null));
    }

    [Fact]
    public async Task Check_FullServerStopsAnswering_Fails()
    {
        await AnswerAsync(Primary, Full, Full, "", "");

        (_report!.Status, Login.Outcome).Should().Be((ServingStatus.NotServing, LoginOutcome.Failed));
    }

    [Fact]
    public async Task Check_PassesAgainAndAgain_HeartbeatsHaveTheLatestTime()
    {
        await AnswerAsync(Standby, Primary, Primary, Primary, Primary, Primary);

        Login.WrongRoleAt.Should().Be(-5 * _interval);
        Login.PassedAt.Should().BeGreaterThan(-4 * _interval);
        Login.HasWrongRole.Should().BeFalse();
    }

    private async Task AnswerAsync(params string[] answers)
    {
        foreach (string answer in answers)
        {
            if (_started is null)
                _started = _checks.UseAsync([Service()], IPAddress.Loopback, CancellationToken.None);
            else
                _time.Advance(_interval);
            using (Socket check = await _server.AcceptSocketAsync())
            {
                await check.ReceiveAsync(new byte[16]);
                await check.SendAsync(Encoding.ASCII.GetBytes(answer));
            }

            await _started;
            // The check has ended when the next timer is later than its timeout.
            await _time.UntilAsync(() => _time.NextDue > _interval / 2);
        }
    }

    private ServiceConfig Service() => new()
    {
        Name = "redis",
        Protocol = "tcp",
        Forwarding = "l4",
        TargetPort = (uint)((IPEndPoint)_server.LocalEndpoint).Port,
        Check = new CheckConfig { Type = "tcp", Send = "INFO\r\n", Expect = "role:master" },
    };
}
