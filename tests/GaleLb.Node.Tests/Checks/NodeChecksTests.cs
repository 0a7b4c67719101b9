using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class NodeChecksTests : IDisposable
{
    private readonly LocalPort _port = new();
    private readonly List<ServiceReport> _reports = [];
    private readonly NodeOptions _options = TestOptions.Create(fall: 3);

    private ServiceConfig Web => new() { Name = "web", Protocol = "tcp", Forwarding = "l4", TargetPort = (uint)_port.Number };

    public void Dispose() => _port.Dispose();

    [Theory]
    [InlineData(true, "connecting to *")]
    [InlineData(false, "/bin/false exited with 1")]
    public async Task UseAsync_CheckOfTheFile_GoesOnWhenServicesChange(bool isHttp, string detail)
    {
        await using NodeChecks checks = Create(isHttp
            ? _options.HealthCheck with { Http = new Uri($"http://127.0.0.1:{_port.Number}/") }
            : _options.HealthCheck with { Exec = ["/bin/false"] });

        await checks.UseAsync([], IPAddress.Loopback, CancellationToken.None);
        await checks.UseAsync([Web], IPAddress.Loopback, CancellationToken.None);

        _reports.Should().ContainSingle().Which.Detail.Should().Match(detail);
    }

    [Theory]
    [InlineData(false, "127.0.0.1", 1)]
    [InlineData(true, "127.0.0.1", 2)]
    [InlineData(false, "127.0.0.2", 2)]
    public async Task UseAsync_ProxyProtocolOrTheOwnAddressChanges_ChecksAgain(bool proxyProtocol, string own, int reports)
    {
        await using NodeChecks checks = Create(_options.HealthCheck with { Tcp = new(IPAddress.Loopback, (ushort)_port.Number) });

        await checks.UseAsync([Web], IPAddress.Loopback, CancellationToken.None);
        await checks.UseAsync([new(Web) { ProxyProtocol = proxyProtocol }], IPAddress.Parse(own), CancellationToken.None);

        _reports.Should().HaveCount(reports);
    }

    [Theory]
    [InlineData("/bin/true", false, ServingStatus.Serving)]
    [InlineData("/bin/false", false, ServingStatus.NotServing)]
    [InlineData("/bin/true", true, ServingStatus.NotServing)]
    public async Task UseAsync_OwnCheckAndAClosedPort_TriesThePortOnlyIfTheServiceRequiresIt(
        string program, bool requiresCheck, ServingStatus expected)
    {
        await using NodeChecks checks = Create(_options.HealthCheck with { Exec = [program] });
        ServiceConfig web = new(Web) { RequiresCheck = requiresCheck, Check = requiresCheck ? new() { Type = "tcp" } : null };

        ServiceReport report = await checks.UseAsync([web], IPAddress.Loopback, CancellationToken.None);

        report.Status.Should().Be(expected);
        report.NotServing.Should().BeEmpty();
    }

    [Theory]
    [InlineData("/bin/true", false)]
    [InlineData("/bin/false", true)]
    public async Task Heartbeat_OwnCheckAndAClosedPort_HasAWrongAnswerOnlyFromTheProgram(string program, bool isWrong)
    {
        await using NodeChecks checks = Create(_options.HealthCheck with { Exec = [program] });
        ServiceConfig web = new(Web) { RequiresCheck = true, Check = new() { Type = "tcp" } };
        ServiceReport report = await checks.UseAsync([web], IPAddress.Loopback, CancellationToken.None);

        HeartbeatRequest request = new NodeIdentity("n", 1, new()).Form(new Beat(1, report.Status, report));

        (request.Status, request.HasGotWrongAnswer, request.GotWrongAnswer).Should().Be((ServingStatus.NotServing, true, isWrong));
    }

    [Fact]
    public async Task UseAsync_ProgramFailsOnceWhileTheCheckRestarts_StaysServing()
    {
        // The program succeeds only the first time.
        await using NodeChecks checks = Create(_options.HealthCheck with { Exec = ["/bin/rm", Path.GetTempFileName()] });

        await checks.UseAsync([], IPAddress.Loopback, CancellationToken.None);
        await checks.UseAsync([new(Web) { ProxyProtocol = true }], IPAddress.Loopback, CancellationToken.None);

        _reports.Select(report => report.Status).Should().Equal(ServingStatus.Serving, ServingStatus.Serving);
    }

    private NodeChecks Create(HealthCheckOptions check) =>
        new(_options with { HealthCheck = check }, new ManualTime(), _reports.Add, _ => { });
}
