using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class TrialChecksTests
{
    [Fact]
    public async Task Read_NamesTheServicesThatPass_UntilTheTrialsEnd()
    {
        using LocalPort closed = new();
        using TcpListener open = new(IPAddress.Loopback, 0);
        open.Start();
        ServiceConfig wrong = new() { Name = "wrong", Protocol = "tcp", Forwarding = "l4", TargetPort = (uint)closed.Number };
        ServiceConfig right = new(wrong) { Name = "right", TargetPort = (uint)((IPEndPoint)open.LocalEndpoint).Port };
        await using TrialChecks trials = new(TestOptions.Create(fall: 3), new ManualTime(), _ => { });

        await trials.UseAsync([wrong], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().BeEmpty();
        await trials.UseAsync([wrong, right], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().Equal("right");
        await trials.UseAsync([], IPAddress.Loopback, CancellationToken.None);
        trials.Read().Should().BeNull();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Read_WithACheckOfAnotherPort_LeavesOutOnlyServicesWhoseNewPortRefuses(bool isOwnCheck)
    {
        using LocalPort closed = new();
        using TcpListener open = new(IPAddress.Loopback, 0);
        open.Start();
        ushort port = (ushort)((IPEndPoint)open.LocalEndpoint).Port;
        ServiceConfig wrong = new()
        {
            Name = "wrong",
            Protocol = "tcp",
            Forwarding = "l4",
            TargetPort = (uint)closed.Number,
            TargetPortSet = true,
            FormerTargetPort = (uint)closed.Number,
            Check = isOwnCheck ? null : new CheckConfig { Type = "tcp", Port = port },
        };
        ServiceConfig[] others =
        [
            new(wrong) { Name = "right", TargetPort = port, FormerTargetPortSet = true },
            new(wrong) { Name = "same-port", FormerTargetPortSet = true },
            new(wrong) { Name = "not-changed", FormerTargetPort = 0 },
            new(wrong) { Name = "udp", Protocol = "udp" },
        ];
        NodeOptions options = TestOptions.Create(servicePort: port, tcp: isOwnCheck ? new TcpCheckTarget(null, port) : null, fall: 3);
        await using TrialChecks trials = new(options, new ManualTime(), _ => { });

        await trials.UseAsync(others, IPAddress.Loopback, CancellationToken.None);
        await trials.UseAsync([wrong, .. others], IPAddress.Loopback, CancellationToken.None);

        trials.Read()!.Passed.Should().Equal(others.Select(service => service.Name));
        await trials.UseAsync([new(wrong) { FormerTargetPort = 0 }], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().BeEmpty("the port still refuses after the change has taken effect");
        await trials.UseAsync([new(wrong) { FormerTargetPort = 0, TargetPort = port }], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().Equal("wrong");
        await trials.UseAsync([wrong], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().BeEmpty();
        await trials.UseAsync([new(wrong) { FormerTargetPortSet = true }], IPAddress.Loopback, CancellationToken.None);
        trials.Read()!.Passed.Should().Equal(["wrong"], "a forced change ends the tries");
    }
}
