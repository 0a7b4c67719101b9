using System.Net.Sockets;
using System.Text;
using GaleLb.Node.Hosting;
using GaleLb.Platform;

namespace GaleLb.Node.Tests.Hosting;

public sealed class SystemdReadinessTests : IDisposable
{
    private const string Ready = "READY=1\nSTATUS=node a";
    private readonly Socket _systemd = new(AddressFamily.Unix, SocketType.Dgram, ProtocolType.Unspecified);
    private readonly ManualTime _time = new();
    private readonly StringWriter _output = new();
    private readonly TaskCompletionSource _admitted = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly SystemdNotifier _notifier;
    private readonly Task _reporting;

    public SystemdReadinessTests()
    {
        string name = $"gale-node-ready-{Guid.NewGuid():N}";
        _systemd.Bind(new UnixDomainSocketEndPoint($"\0{name}"));
        _notifier = SystemdNotifier.FromEnvironment(variable => variable == "NOTIFY_SOCKET" ? $"@{name}" : null, 1)!;
        _reporting = new SystemdReadiness(_notifier, _time, new NodeLog(_output, _time)).ReportAsync(_admitted.Task, "node a", _stop.Token);
    }

    public void Dispose()
    {
        _notifier.Dispose();
        _systemd.Dispose();
        _stop.Dispose();
    }

    [Fact]
    public async Task ReportAsync_NodeIsAdmitted_ReportsOnlyThen()
    {
        _time.Advance(SystemdReadiness.WaitMax - TimeSpan.FromMilliseconds(1));
        _systemd.Available.Should().Be(0);

        _admitted.SetResult();

        (await ReceivedAsync(), _output.ToString()).Should().Be((Ready, ""));
    }

    [Fact]
    public async Task ReportAsync_NodeStaysOut_ReportsAtTheLimitAndWarns()
    {
        _time.Advance(SystemdReadiness.WaitMax);

        (await ReceivedAsync()).Should().Be(Ready);
        _output.ToString().Should().Contain("the node is not routable after 8s");
    }

    [Fact]
    public async Task ReportAsync_NodeStopsFirst_ReportsNothing()
    {
        await _stop.CancelAsync();

        (await ReceivedAsync(), _output.ToString()).Should().Be(("", ""));
    }

    [Fact]
    public async Task ReportAsync_SystemdDoesNotListen_Warns()
    {
        _systemd.Shutdown(SocketShutdown.Receive);

        _admitted.SetResult();

        (await ReceivedAsync()).Should().BeEmpty();
        _output.ToString().Should().Contain("systemd cannot be notified");
    }

    private async Task<string> ReceivedAsync()
    {
        await _reporting.WaitAsync(TimeSpan.FromMinutes(2));
        byte[] datagram = new byte[_systemd.Available];
        return datagram.Length == 0 ? "" : Encoding.UTF8.GetString(datagram, 0, await _systemd.ReceiveAsync(datagram));
    }
}
