using System.Net;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Paths;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Tests.Nodes.Heartbeats;

public sealed class ReportedFaultsTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly HeartbeatResponse Accepted = new() { State = NodeState.Routable };
    private readonly NodeSide _side = new();
    private readonly ReportedFaults _faults;

    public ReportedFaultsTests() => _faults = new(_side.Store);

    public async Task InitializeAsync()
    {
        await _side.RunAsync(4, ("n1", "10.98.2.101"));
        _side.Apply(new RemoveService("default"));
        _side.Apply(new AddService(Direct("web", 80)));
    }

    public async Task DisposeAsync() => await _side.DisposeAsync();

    [Fact]
    public async Task Faults_ReportedOnAStream_LastUntilItEnds()
    {
        TestStream<HeartbeatRequest> requests = new();
        TestStream<HeartbeatResponse> answers = new();
        Task stream = _side.Service.Heartbeat(requests, answers, new TestCall("10.98.2.101"));

        foreach (HeartbeatRequest beat in new[] { Beat(Fault("web", HostFaultKind.WrongAnswerAddress)), new(Beat()) { Faults = null } })
        {
            await requests.WriteAsync(beat);
            (await answers.ReadAsync().WaitAsync(Patience)).State.Should().Be(NodeState.Routable);
            _side.Service.Faults.Should().Equal(new NodeFault("n1", "web", NodeFaultKind.WrongAnswerAddress, "why"));
        }

        requests.Complete();
        await stream.WaitAsync(Patience);
        _side.Service.Faults.Should().BeEmpty();
    }

    [Theory]
    [InlineData("empty")]
    [InlineData("refused")]
    [InlineData("other process")]
    public void Take_LaterHeartbeat_EndsTheFaults(string how)
    {
        using ReportedFaults.Reporter stream = _faults.Open();
        stream.Take(Beat(Fault("web")), Accepted);
        _faults.Current.Should().ContainSingle();

        stream.Take(
            new(how == "empty" ? Beat() : Beat(Fault("web"))) { Instance = how == "other process" ? 2u : 1 },
            how == "refused" ? new() { State = NodeState.Refused } : Accepted);

        _faults.Current.Should().BeEmpty();
    }

    [Fact]
    public void Dispose_ProcessHasANewStream_KeepsItsFaults()
    {
        using ReportedFaults.Reporter next = _faults.Open();
        using (ReportedFaults.Reporter first = _faults.Open())
        {
            first.Take(Beat(Fault("web")), Accepted);
            next.Take(Beat(Fault("web")), Accepted);
        }

        _faults.Current.Should().ContainSingle();
    }

    [Fact]
    public void Take_ManyFaults_KeepsTheFirstThatApplyWithShortTexts()
    {
        string[] names = [.. Enumerable.Range(0, ReportedFaults.PerNodeMax).Select(i => $"s{i}")];
        foreach ((int i, string name) in names.Index())
            _side.Apply(new AddService(Direct(name, (ushort)(1000 + i)) with { Nodes = NodeSide.AllNodes }));
        _side.Apply(new AddService(Direct("unlisted", 81) with { Nodes = new NodeList([new("w*")]) }));
        HostFault wordy = new(Fault("web")) { Detail = "a\n" + new string('x', 100_000) };
        HostFault[] ignored = [Fault("web"), Fault("default"), Fault("unknown"), Fault("unlisted"), Fault("web", (HostFaultKind)99)];
        using ReportedFaults.Reporter stream = _faults.Open();

        stream.Take(Beat([wordy, .. ignored, .. names.Select(name => Fault(name))]), Accepted);

        _faults.Current.Select(fault => fault.Service).Should().Equal(["web", .. names[..^1]]);
        _faults.Current.First().Should().Be(new NodeFault("n1", "web", NodeFaultKind.Unprepared, "a ".PadRight(400, 'x')));
    }

    [Theory]
    [InlineData(true, "check_unreached")]
    [InlineData(false, "check_weak")]
    public void Findings_NodeCannotReachTheCheckOfAnL4Service_NameIt(bool isNamed, string code)
    {
        ServiceCheck? check = isNamed ? new() { Port = 8008 } : null;
        _side.Apply(new ReplaceService(Direct("web", 80) with { Forwarding = ForwardingMode.L4, HealthCheck = check }));
        using ReportedFaults.Reporter stream = _faults.Open();

        stream.Take(Beat(Fault("web", HostFaultKind.CheckUnreached), Fault("web")), Accepted);

        _faults.Current.Should().ContainSingle();
        _faults.Findings.Select(finding => (finding.Code, finding.Service)).Should().Equal((code, "web"));
    }

    private static ServiceDefinition Direct(string name, ushort port) =>
        new(name, [IPAddress.Parse("203.0.113.10")], port, Protocol.Udp, ForwardingMode.L2, HashPolicy.FiveTuple, port);

    private static HostFault Fault(string service, HostFaultKind kind = HostFaultKind.Unprepared) =>
        new() { Service = service, Kind = kind, Detail = "why" };

    private static HeartbeatRequest Beat(params HostFault[] faults) =>
        new() { Node = "n1", Instance = 1, Status = ServingStatus.Serving, Faults = new() { Items = { faults } } };
}
