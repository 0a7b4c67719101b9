using System.Net;
using GaleLb.Checks;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Tests.Checks;

/// <summary>The checks that a node runs beside its own, and the default one of UDP.</summary>
public sealed class AddedChecksTests : IDisposable
{
    private static readonly CheckResult Refused = new(CheckOutcome.Failed, "refused") { IsBrokenOff = true };
    private static readonly ServiceConfig Web = new() { Name = "web", Protocol = "tcp", Forwarding = "l4", TargetPort = 80 };
    private static readonly ServiceConfig Log =
        new() { Name = "log", Protocol = "udp", Forwarding = "l4", TargetPort = 514, TargetPortSet = true, HasDefaultUdpCheck = true };

    private readonly LocalPort _own = new();
    private readonly LocalPort _role = new();

    private ServiceConfig Db =>
        new(Web) { Name = "db", RequiresCheck = true, Check = new CheckConfig { Type = "tcp", Port = (uint)_role.Number } };

    public void Dispose()
    {
        _own.Dispose();
        _role.Dispose();
    }

    [Theory]
    [InlineData(false, true, true, "Serving ")]
    [InlineData(false, true, false, "Serving db")]
    [InlineData(false, false, true, "NotServing ")]
    [InlineData(true, true, true, "Serving ")]
    [InlineData(true, true, false, "Serving db")]
    [InlineData(true, false, true, "NotServing ")]
    public async Task OwnCheck_AServiceNamesAnother_BothMustPass(bool isProgram, bool passesOwn, bool passesNamed, string expected)
    {
        if (passesNamed)
            _role.Open();
        await using NodeChecks checks = Create(isProgram, passesOwn);

        ServiceReport report = await checks.UseAsync([Web, Db, Log], IPAddress.Loopback, CancellationToken.None);

        $"{report.Status} {string.Join(',', report.NotServing)}".Should().Be(expected);
    }

    [Theory]
    [InlineData(true, false, ServingStatus.NotServing, 0)]
    [InlineData(true, true, ServingStatus.Serving, 1)]
    [InlineData(false, false, ServingStatus.Serving, 0)]
    public async Task OwnCheck_TheOnlyServiceRefusesItsCheck_FailsUnlessAnUpgradeHasAddedIt(
        bool isRequired, bool isAdded, ServingStatus status, int faults)
    {
        await using NodeChecks checks = Create(isProgram: true, passes: true);

        ServiceReport report = await checks.UseAsync(
            [new(Db) { RequiresCheck = isRequired, HasAddedCheck = isAdded }], IPAddress.Loopback, CancellationToken.None);

        report.Status.Should().Be(status);
        checks.Faults.Where(fault => fault is { Service: "db", Kind: HostFaultKind.CheckUnreached }).Should().HaveCount(faults);
    }

    [Theory]
    [InlineData(true, "Serving ")]
    [InlineData(false, "NotServing ")]
    public async Task AddedUdpCheck_WasNeverReached_FollowsTheOtherChecks(bool passesOther, string expected)
    {
        if (passesOther)
            _role.Open();
        await using NodeChecks checks = new(TestOptions.Create(), new ManualTime(), _ => { }, _ => { });
        ServiceConfig closed = new(Log) { TargetPort = (uint)_own.Number, HasAddedCheck = true };

        ServiceReport report = await checks.UseAsync([Db, closed], IPAddress.Loopback, CancellationToken.None);

        $"{report.Status} {string.Join(',', report.NotServing)}".Should().Be(expected);
    }

    [Fact]
    public void Take_AddedCheckGetsAWrongAnswer_CountsItAndEachLaterFailure()
    {
        (UnreachedChecks unreached, PortTarget target) = (new(), Added(ServiceCheck.Default));
        CheckResult standby = new(CheckOutcome.Failed, "503");

        CheckResult[] counted = [.. new[] { Refused, standby, Refused }.Select(result => unreached.Take(target, result))];

        counted.Should().Equal(CheckResult.Passed, standby, Refused);
    }

    [Theory]
    [InlineData(2, CheckOutcome.Passed)]
    [InlineData(3, CheckOutcome.Failed)]
    public void Take_AddedUdpCheckIsRefused_CountsOnlyAfterThreePasses(int passes, CheckOutcome outcome)
    {
        (UnreachedChecks unreached, PortTarget target) = (new(), Added(ServiceCheck.DefaultUdp));
        for (int pass = 0; pass < passes; pass++)
            unreached.Take(target, CheckResult.Passed);

        unreached.Take(target, Refused).Outcome.Should().Be(outcome);
    }

    [Theory]
    [InlineData("l4", false, false)]
    [InlineData("l4", true, true)]
    [InlineData("l2", false, true)]
    public void Ports_UdpBesideTheServicePort_HasACheckOfItsOwn(string forwarding, bool isAdded, bool mayBeUnreachable)
    {
        ServiceConfig[] services = [Web, new(Log) { Forwarding = forwarding, HasAddedCheck = isAdded }];

        CheckPlan.Ports(TestOptions.Create(servicePort: 8080), services, IPAddress.Loopback)
            .Select(port => (port.Service, port.EndPoint.Port, port.Check.Type, port.MayBeUnreachable))
            .Should().Equal(("web", 8080, CheckType.Tcp, false), ("log", 514, CheckType.Udp, mayBeUnreachable));
    }

    private static PortTarget Added(ServiceCheck check) =>
        new("db", new IPEndPoint(IPAddress.Loopback, 1)) { Check = check, MayBeUnreachable = true };

    private NodeChecks Create(bool isProgram, bool passes)
    {
        if (passes)
            _own.Open();
        NodeOptions options = TestOptions.Create();
        string program = passes ? "/bin/true" : "/bin/false";
        HealthCheckOptions check = isProgram
            ? options.HealthCheck with { Exec = [program] }
            : options.HealthCheck with { Tcp = new(IPAddress.Loopback, (ushort)_own.Number) };
        return new(options with { HealthCheck = check }, new ManualTime(), _ => { }, _ => { });
    }
}
