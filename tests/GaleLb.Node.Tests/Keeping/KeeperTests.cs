using System.Net;
using System.Net.Sockets;
using GaleLb.Node.Hosting;
using GaleLb.Node.Keeping;

namespace GaleLb.Node.Tests.Keeping;

public sealed class KeeperTests
{
    [Theory]
    [InlineData(5000ul, "flow_grace has passed")]
    [InlineData(5001ul, "the last connection has ended")]
    [InlineData(ulong.MaxValue, "the last connection has ended")]
    public async Task Wait_ConnectionOutlastsFiveSecondsAndTheMargin_EndsWithItOrWithTheGrace(ulong graceMs, string reason)
    {
        ManualTime time = new();
        int looks = 0;

        Task<string> waiting = KeeperWatch.WaitAsync(HasConnections, graceMs, time, CancellationToken.None);
        time.Advance(KeeperWatch.Interval);

        (await waiting).Should().Be(reason);

        bool HasConnections()
        {
            time.Advance(KeeperWatch.Margin + TimeSpan.FromSeconds(5));
            return ++looks == 1;
        }
    }

    [Fact]
    public async Task Wait_Signalled_EndsAtOnce() =>
        (await KeeperWatch.WaitAsync(() => true, ulong.MaxValue, new ManualTime(), new CancellationToken(canceled: true)))
            .Should().StartWith("a signal");

    [Fact]
    public async Task ExistAt_ServerListensAcceptsAndCloses_IsTrueWhileTheClientIsConnected()
    {
        int process = Environment.ProcessId;
        IPAddress address = new([127, (byte)(128 | (process >> 16)), (byte)(process >> 8), (byte)process]);
        // Where there is IPv6, these sockets have mapped addresses.
        using Socket server = new(SocketType.Stream, ProtocolType.Tcp), client = new(SocketType.Stream, ProtocolType.Tcp);
        server.Bind(new IPEndPoint(address, 0));
        server.Listen();
        OpenConnections.ExistAt([address]).Should().BeFalse();

        await client.ConnectAsync(server.LocalEndPoint!);
        using Socket accepted = await server.AcceptAsync();
        accepted.Shutdown(SocketShutdown.Send);

        OpenConnections.ExistAt([address]).Should().BeTrue();
        OpenConnections.ExistAt([IPAddress.Parse("192.0.2.77")]).Should().BeFalse();
    }

    [Fact]
    public void TakeOver_OnlyAnotherNodeHasAKeeper_ReturnsNothingSilently()
    {
        string node = Guid.NewGuid().ToString();
        using StringWriter log = new();
        using Socket other = KeeperSocket.Create();
        KeeperSocket.Listen(other, $"{node}-6");

        KeeperSocket.TakeOver(node, new NodeLog(log, new ManualTime())).Should().BeNull();

        log.ToString().Should().BeEmpty();
    }

    [Fact]
    public async Task Run_KeeperIsStartedByHand_IsWrongUsage() =>
        (await NodeProgram.RunAsync([KeeperProcess.Argument], TextWriter.Null, TextWriter.Null, new ManualTime())).Should().Be(2);
}
