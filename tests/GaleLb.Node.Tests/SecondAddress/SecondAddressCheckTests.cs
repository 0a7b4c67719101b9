using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.SecondAddress;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.SecondAddress;

public sealed class SecondAddressCheckTests
{
    private static readonly IPAddress First = IPAddress.Parse("10.0.0.1");

    [Theory]
    [InlineData("fd00::2 fd00::1", null, "fd00::1")]
    [InlineData("fd00::2 fd00::1", "fd00::2", "fd00::2")]
    [InlineData("2001:db8::1 fd00::2", "2001:db8::1", "fd00::2")]
    [InlineData("fd00::1,dynamic fd00::2,host fd00::3", null, "fd00::3")]
    [InlineData("fd00::1,temporary fd00::2,tentative fd00::3,deprecated fd00::4,elsewhere fe80::1 fd00::50 10.0.0.2", null, null)]
    [InlineData("fd00::1,deprecated", "fd00::1", "fd00::1")]
    [InlineData("fd00::1,deprecated fd00::2", "fd00::1", "fd00::2")]
    public void Choose_SeveralAddresses_TakesAnAllowedOneThatLasts(string addresses, string? present, string? expected) =>
        (HostAddress.Choose(
            Host($"{First} {addresses}"), First, present is null ? null : IPAddress.Parse(present), new HashSet<string> { "fd00::50" },
            [IPNetwork.Parse("fd00::/64")])?.ToString()).Should().Be(expected);

    [Theory]
    [InlineData("l4", "fd00::50", true)]
    [InlineData("l4", "192.0.2.50", false)]
    [InlineData("l4", "", false)]
    [InlineData("l2", "fd00::50", false)]
    public void IsWanted_Automatic_NeedsAnL4AddressOfTheOtherVersion(string forwarding, string address, bool expected) =>
        Create("").IsWanted(Config("tcp", 80, address, forwarding), First).Should().Be(expected);

    [Theory]
    [InlineData("0.0.0.0:53 [::]:54", 1)]
    [InlineData("10.0.0.1:53 [::1]:53", 1)]
    [InlineData("0.0.0.0:53 [fd00::1]:53", 0)]
    [InlineData("[::]:53", 0)]
    [InlineData("0.0.0.0:54", 0)]
    public async Task RunAsync_Udp_FailsIfOnlyTheFirstAddressHasASocket(string listeners, int failing) =>
        (await Create($"{First} fd00::1", listeners).RunAsync(Config("udp", 53, "fd00::50"), First, default))!
            .NotServing.Should().HaveCount(failing);

    [Theory]
    [InlineData("fd00::2", true)]
    [InlineData("fd00::3", false)]
    public async Task RunAsync_NamedAddress_IsReportedOnlyIfTheHostHasIt(string address, bool isReported)
    {
        IPAddress named = IPAddress.Parse(address);
        SecondAddressCheck check = Create($"{First} fd00::1 fd00::2", "[::]:53", named);

        check.IsWanted(Config("udp", 53, ""), First).Should().BeTrue();
        ((await check.RunAsync(Config("udp", 53, ""), First, default))?.Address).Should().Be(isReported ? named : null);
    }

    [Theory]
    [InlineData("0.0.0.0:101 [::]:99", 1)]
    [InlineData("[::]:101", 0)]
    public async Task RunAsync_RangeOfTcpPorts_GoesByTheSocketsInIt(string listeners, int failing)
    {
        GetConfigResponse config = Config("tcp", 100, "fd00::50");
        config.Services[0].LastPort = 82;

        (await Create($"{First} ::1", listeners).RunAsync(config, First, default))!.NotServing.Should().HaveCount(failing);
    }

    [Fact]
    public async Task RunAsync_TcpServerStartsAndStops_FailsAtOnceAndThenAfterFall()
    {
        using LocalPort server = new();
        GetConfigResponse config = Config("tcp", server.Number, "192.0.2.50");
        SecondAddressCheck check = Create("::1 127.0.0.1");

        (await FailsAsync()).Should().BeTrue();
        server.Open();
        (await FailsAsync()).Should().BeFalse();
        server.Close();
        (await FailsAsync(), await FailsAsync()).Should().Be((false, true));

        async Task<bool> FailsAsync() => !(await check.RunAsync(config, IPAddress.IPv6Loopback, default))!.NotServing.IsEmpty;
    }

    [Fact]
    public async Task CatchUpAsync_ServerStartsBetweenTwoChecks_ReturnsAtBothAddressesInOneReport()
    {
        using LocalPort server = new();
        (ManualTime time, TimeSpan interval) = (new(), TimeSpan.FromSeconds(2));
        GetConfigResponse config = Config("tcp", server.Number, "192.0.2.50");
        TaskCompletionSource<string[]> failingAtReturn = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using SecondAddressMonitor second = new(Create("::1 127.0.0.1"), interval, new ManualTime());
        await using NodeChecks checks = new(TestOptions.Create(), time, Take, _ => { }) { BeforeReturn = second.CatchUpAsync };
        await second.UseAsync(config, IPAddress.IPv6Loopback, default);
        await checks.UseAsync(config.Services, IPAddress.Loopback, default);
        second.Latest!.NotServing.Should().Equal("s");
        await time.UntilDueAsync(interval);

        server.Open();
        time.Advance(interval);

        (await failingAtReturn.Task).Should().BeEmpty();

        void Take(ServiceReport report)
        {
            if (report.Status == ServingStatus.Serving)
                failingAtReturn.SetResult([.. second.Latest!.NotServing]);
        }
    }

    private static SecondAddressCheck Create(string addresses, string listeners = "", IPAddress? named = null)
    {
        NodeOptions options = TestOptions.Create(fall: 2);
        options = options with { Node = options.Node with { FindsSecondIp = true, SecondIp = named } };
        return new(options, new ManualTime(), _ => { }, _ => { })
        {
            ReadAddresses = () => Host(addresses),
            ReadListeners = _ => listeners.Split(' ').Select(text => IPEndPoint.Parse(text)),
        };
    }

    private static GetConfigResponse Config(string protocol, int port, string address, string forwarding = "l4")
    {
        ServiceConfig service = new() { Name = "s", Protocol = protocol, Port = 80, TargetPort = (uint)port, Forwarding = forwarding };
        service.Addresses.Add(address.Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return new() { Services = { service } };
    }

    private static HostAddress[] Host(string addresses) =>
    [
        .. from words in addresses.Split(' ').Select(text => text.Split(','))
           let address = IPAddress.Parse(words[0])
           select new HostAddress(
               new(words[^1] == "elsewhere" ? 3 : 2, address, words[^1] == "host" ? 128 : 24, !address.IsIPv6LinkLocal)
               {
                   IsDeprecated = words[^1] == "deprecated",
                   HasLifetime = words[^1] == "dynamic",
               },
               words[^1] switch { "temporary" => 0x01, "tentative" => 0x40, _ => 0 }),
    ];
}
