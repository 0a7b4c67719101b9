using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Decapsulation;
using GaleLb.Node.Faults;
using GaleLb.Node.Forwarding;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Hosting;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Faults;

public sealed class FaultMonitorTests : IAsyncLifetime
{
    private static readonly TimeSpan Watchdog = TimeSpan.FromMinutes(2);
    private static readonly IPAddress Own = IPAddress.Parse("127.0.0.2"), Address = IPAddress.Parse("127.0.0.10");
    private readonly ManualTime _time = new();
    private readonly FakeHostNetwork _network = new();
    private readonly FakeTunnelHost _tunnels = new() { Interfaces = { [Own] = "eth0" } };
    private readonly List<string> _lines = [];
    private readonly UdpClient _server = new(new IPEndPoint(Address, 0));
    private FaultMonitor _monitor = null!;
    private HostFaults _reported = new();
    private readonly IPAddress _replica = IPAddress.Loopback;

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await _monitor.DisposeAsync().AsTask().WaitAsync(Watchdog);
        _server.Dispose();
    }

    [Theory]
    [InlineData(NodeForwardingMode.None, "l2", false, "*lacks the service address 127.0.0.10; set forwarding.mode = \"l2\"*")]
    [InlineData(NodeForwardingMode.L2, "l3", false, "*lacks*forwarding.mode = \"l3\"*")]
    [InlineData(NodeForwardingMode.None, "l3", true, "nothing*decapsulates*forwarding.mode = \"l3\"*")]
    [InlineData(NodeForwardingMode.None, "l2", true, null)]
    [InlineData(NodeForwardingMode.None, "l4", false, null)]
    [InlineData(NodeForwardingMode.L2, "l2", false, null)]
    [InlineData(NodeForwardingMode.L3, "l3", false, null)]
    public async Task Take_ModeAndService_NamesWhatIsMissing(NodeForwardingMode mode, string forwarding, bool byHand, string? expected)
    {
        if (byHand)
            _network.Addresses.Add((Address, "lo"));
        Start(new() { Mode = mode }, Service(forwarding), new(Service("l3")) { Name = "foreign", Group = "other" });

        await ExpectAsync(expected);
    }

    [Theory]
    [InlineData(false, "*lacks*forwarding.addresses*")]
    [InlineData(true, "nothing*decapsulates*forwarding.addresses*")]
    public async Task Take_FileListsOtherAddresses_NamesThatKey(bool byHand, string expected)
    {
        if (byHand)
            _network.Addresses.Add((Address, "lo"));
        Start(new() { Mode = NodeForwardingMode.L3, Addresses = [IPAddress.Parse("127.0.0.11")] }, Service("l3"));

        await ExpectAsync(expected);
    }

    [Theory]
    [InlineData("127.0.0.10", "*cannot add it to lo*forwarding.device*")]
    [InlineData("127.0.0.1", "*a replica's own*")]
    [InlineData("127.0.0.11", "nothing*decapsulates*is on no interface")]
    public async Task Take_SetupFails_SaysWhy(string address, string expected)
    {
        _network.Refused = Address;
        _tunnels.Interfaces.Clear();
        Start(new() { Mode = NodeForwardingMode.L3 }, new ServiceConfig { Name = "web", Forwarding = "l3", Addresses = { address } });

        await ExpectAsync(expected);
    }

    [Theory]
    [InlineData(true, null)]
    [InlineData(false, "nothing*decapsulates*")]
    public async Task Take_TunnelDeviceOfTheOperator_CountsIfItIsUp(bool isUp, string? expected)
    {
        _network.Addresses.Add((Address, "lo"));
        _tunnels.Tunnels.Add(new TunnelDevice("tun1", "ipip", isUp, 0, null, _replica));
        Start(new(), Service("l3"));

        await ExpectAsync(expected);
    }

    [Theory]
    [InlineData(TunnelRole.Routed, TunnelRole.Routed, "eth1 cannot take l3 packets: it has another program")]
    [InlineData(TunnelRole.Routed, TunnelRole.Possible, null)]
    [InlineData(TunnelRole.Addressed, TunnelRole.Routed, null)]
    public async Task Take_SecondInterfaceRefusesTheProgram_IsAFaultIfItIsNeeded(TunnelRole first, TunnelRole role, string? expected)
    {
        _tunnels.Role = first;
        _tunnels.Others.Add(new("eth1", 9, role));
        _tunnels.Refusing.Add("eth1");
        Start(new() { Mode = NodeForwardingMode.L3 }, Service("l3"));

        await ExpectAsync(expected);
    }

    [Fact]
    public async Task Take_FaultLastsAndEnds_IsLoggedOnceAndSentOnceForEachSearch()
    {
        Start(new(), Service("l2"));
        await ExpectAsync("*lacks*");
        _reported = new();
        await ExpectAsync("*lacks*");
        _monitor.Take(isNewStream: false).Should().BeNull();

        _network.Addresses.Add((Address, "lo"));
        await ExpectAsync(null);

        _lines.Should().Equal(
            "warning: service web: node_unprepared: the host lacks the service address 127.0.0.10; "
            + "set forwarding.mode = \"l2\" in node.toml",
            "service web: node_unprepared has ended");
    }

    [Fact]
    public async Task Take_KernelCannotBeAsked_ReportsNoFaultAndLogsOnce()
    {
        Start(new(), Service("l2"));
        await ExpectAsync("*lacks*");

        _network.RouteFailure = "no netlink";
        await ExpectAsync(null);
        await ExpectAsync(null);

        _lines.Skip(1).Should().ContainSingle().Which.Should().Match("cannot tell*no netlink");
    }

    [Fact]
    public async Task Take_MostServicesWithLongestNames_FitsIntoAHeartbeat()
    {
        string[] names = [.. Enumerable.Range(0, 512).Select(i => $"{i}".PadLeft(253, 's'))];
        Start(new(), [.. names.Select(name => new ServiceConfig(Service("l2")) { Name = name })]);
        ServiceReport report = new(ServingStatus.Serving, [.. names], "") { Draining = [.. names] };

        HeartbeatRequest request = new NodeIdentity("n", 1, new() { Services = [.. names] })
            .Form(new Beat(1, report.Status, report), faults: await SearchAsync());

        request.Faults.Items.Count.Should().BeGreaterThan(64);
        request.CalculateSize().Should().BeLessThan(512 << 10);
    }

    [Theory]
    [InlineData("dns", "127.0.0.2", "*for 127.0.0.10:* from 127.0.0.2,*")]
    [InlineData("udp", "127.0.0.2", "*for 127.0.0.10:* from 127.0.0.2,*")]
    [InlineData("udp", "127.0.0.10", null)]
    [InlineData("udp", "127.0.0.99", null)]
    public async Task Take_UdpAnswer_IsWrongFromAnotherAddressOfTheHost(string type, string from, string? expected)
    {
        _network.Addresses.Add((Own, "lo"));
        Start(new() { Mode = NodeForwardingMode.L2 }, Asked(new() { Type = type, Query = "a.test", Send = "a test", Expect = "est" }));
        using UdpClient sender = new(new IPEndPoint(IPAddress.Parse(from), 0));

        Task result = ExpectAsync(expected, HostFaultKind.WrongAnswerAddress);
        UdpReceiveResult question = await _server.ReceiveAsync().WaitAsync(Watchdog);
        question.Buffer[2] |= 0x80; // The flag of a response in DNS.
        await sender.SendAsync(question.Buffer, question.RemoteEndPoint);

        await result;
        question.RemoteEndPoint.Address.Should().Be(Own);
    }

    [Fact]
    public async Task Take_UdpServerIsSilent_IsNoFault()
    {
        CheckConfig check = new() { Type = "udp", Steps = { new CheckConfig.Types.Step { Kind = "expect", Text = "x" } } };
        Start(new() { Mode = NodeForwardingMode.L2 }, Asked(check));

        Task result = ExpectAsync(null);
        await _server.ReceiveAsync().WaitAsync(Watchdog);
        _time.Advance(TimeSpan.FromSeconds(1));

        await result;
        _lines.Should().BeEmpty();
    }

    [Theory]
    [InlineData(NodeForwardingMode.None, "udp", "dns", false)]
    [InlineData(NodeForwardingMode.L2, "tcp", "dns", false)]
    [InlineData(NodeForwardingMode.L2, "udp", "udp", false)]
    [InlineData(NodeForwardingMode.L2, "udp", "dns", true)]
    public async Task Take_NoAddressOrNoQuestion_SendsNothing(NodeForwardingMode mode, string protocol, string type, bool isOtherPort)
    {
        ServiceConfig service = new(Asked(new() { Type = type })) { Protocol = protocol };
        if (isOtherPort)
            service.ExtendedCheck.Port = service.Port--;
        Start(new() { Mode = mode }, service);

        await SearchAsync();

        _server.Client.Poll(0, SelectMode.SelectRead).Should().BeFalse();
    }

    private static ServiceConfig Service(string mode) => new() { Name = "web", Forwarding = mode, Addresses = { $"{Address}" } };

    private ServiceConfig Asked(CheckConfig check)
    {
        uint port = (uint)((IPEndPoint)_server.Client.LocalEndPoint!).Port;
        return new(Service("l2")) { Protocol = "udp", Port = port, TargetPort = port, ExtendedCheck = check };
    }

    private void Start(NodeForwardingOptions forwarding, params ServiceConfig[] services)
    {
        (_network.Settings["net/ipv4/conf/all/rp_filter"], _network.Settings["net/ipv4/conf/eth0/rp_filter"]) = (0, 0);
        NodeOptions options = TestOptions.Create() with { Forwarding = forwarding };
        NodeLog log = new(TextWriter.Null, _time);
        HostSetup host = new(options, new(options, _network, log, _time), new(forwarding, _network, _tunnels, log), log);
        host.Hold(Own, services);
        _monitor = new FaultMonitor(options, host, _time, _lines.Add, _lines.Add) { ReadCheckFaults = () => [] };
    }

    private async Task<HostFaults> SearchAsync()
    {
        _time.Advance(FaultMonitor.Interval);
        _monitor.Take(isNewStream: false);
        await _monitor.Searching.WaitAsync(Watchdog);
        return _reported = _monitor.Take(isNewStream: false) ?? _reported;
    }

    private async Task ExpectAsync(string? detail, HostFaultKind kind = HostFaultKind.Unprepared)
    {
        HostFault[] faults = [.. (await SearchAsync()).Items];
        faults.Select(fault => (fault.Service, fault.Kind)).Should().Equal(detail is null ? [] : [("web", kind)]);
        if (detail is not null)
            faults[0].Detail.Should().Match(detail);
    }
}
