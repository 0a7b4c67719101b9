using System.Net;
using System.Net.Sockets;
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
}
