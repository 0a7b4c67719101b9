using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.Checks;
using GaleLb.DataPlane;
using GaleLb.Node.Checks;
using GaleLb.Node.Heartbeats;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Tests.Checks;

public sealed class ServiceChecksTests : IDisposable
{
    private readonly TcpListener _open = new(IPAddress.Loopback, 0);
    private readonly LocalPort _reserved = new();
    private readonly IPEndPoint _closed;

    public ServiceChecksTests()
    {
        _open.Start();
        _closed = new IPEndPoint(IPAddress.Loopback, _reserved.Number);
    }

    private IPEndPoint Open => (IPEndPoint)_open.LocalEndpoint;

    public void Dispose()
    {
        _open.Dispose();
        _reserved.Dispose();
    }

    [Fact]
    public async Task Tcp_PortOpen_Passes() =>
        (await CheckAsync(new PortServiceCheck([new PortTarget("", Open)], Probe(), []))).Should().Be(ServiceReport.Serving);

    [Fact]
    public async Task Tcp_PortClosed_FailsAndNamesIt()
    {
        ServiceReport report = await CheckAsync(new PortServiceCheck([new PortTarget("", _closed)], Probe(), []));

        report.Status.Should().Be(ServingStatus.NotServing);
        report.Detail.Should().Contain(_closed.ToString());
    }

    [Fact]
    public async Task Tcp_OneOfTwoClosed_NamesItsService()
    {
        ServiceReport report = await CheckAsync(
            new PortServiceCheck([new PortTarget("mail", _closed), new PortTarget("web", Open)], Probe(), []));

        report.Status.Should().Be(ServingStatus.Serving);
        report.NotServing.Should().Equal("mail");
    }

    [Fact]
    public async Task Tcp_AllClosed_IsTheWholeNode()
    {
        ServiceReport report = await CheckAsync(
            new PortServiceCheck([new PortTarget("mail", _closed), new PortTarget("web", _closed)], Probe(), []));

        report.Status.Should().Be(ServingStatus.NotServing);
        report.NotServing.Should().BeEmpty();
    }

    /// <summary>This is a failure of one service, like a closed port, and not of the whole check.</summary>
    [Fact]
    public async Task Tcp_NoAnswerInTime_NamesThePort()
    {
        ServiceReport report = await new PortServiceCheck([new PortTarget("mail", Open)], Probe(), [])
            .CheckAsync(new CancellationToken(canceled: true));

        report.Should().Match<ServiceReport>(
            r => r.Status == ServingStatus.NotServing && r.Detail == $"connecting to {Open}: no answer in time");
    }

    [Theory]
    [InlineData("HTTP/1.1 200 OK", true)]
    [InlineData("HTTP/1.1 302 Found\r\nLocation: /elsewhere", true)]
    [InlineData("HTTP/1.1 404 Not Found", false)]
    [InlineData("HTTP/1.1 503 Service Unavailable", false)]
    [InlineData("nonsense", false)]
    public async Task Http_Answer_DecidesByStatus(string head, bool passes)
    {
        Task served = ServeAsync(head);
        HttpServiceCheck check = new(new Uri($"http://{Open}/health"), Probe(), []);

        ServiceReport report = await CheckAsync(check);
        await served;

        (report.Status == ServingStatus.Serving).Should().Be(passes, report.Detail);
        report.HasWrongAnswer.Should().Be(!passes);
    }

    [Fact]
    public async Task Check_OneOfTwoPortsAnswersWrongly_ReportsAWrongAnswer()
    {
        Task served = ServeAsync("HTTP/1.1 503 Service Unavailable");
        PortTarget web = new("web", Open) { Check = new() { Type = CheckType.Http } };

        ServiceReport report = await CheckAsync(new PortServiceCheck([new PortTarget("mail", _closed), web], Probe(), []));
        await served;

        report.HasWrongAnswer.Should().BeTrue();
    }

    [Fact]
    public async Task Http_NobodyListens_Fails()
    {
        HttpServiceCheck check = new(new Uri($"http://{_closed}/"), Probe(), []);

        (await CheckAsync(check)).Status.Should().Be(ServingStatus.NotServing);
    }

    /// <summary>The kernel refuses the source if the machine does not have the address, so no other machine is asked.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Check_OfAnOwnAddress_ConnectsFromThere(bool isHttp)
    {
        IPAddress own = IPAddress.Parse("127.0.0.2");
        using TcpListener service = new(own, 0);
        service.Start();
        IPEndPoint target = (IPEndPoint)service.LocalEndpoint;
        HttpServiceCheck http = new(new Uri($"http://{target}/"), Probe(own), []);
        Task<ServiceReport> check = CheckAsync(
            isHttp
                ? http
                : new PortServiceCheck([new PortTarget("", target) { Check = new ServiceCheck { Send = "PING" } }], Probe(own), []));

        using (Socket accepted = await service.AcceptSocketAsync())
            ((IPEndPoint)accepted.RemoteEndPoint!).Address.Should().Be(own);
        await check;
    }

    [Fact]
    public async Task Check_AnsweredWithTheDrainStatus_AsksForADrainOfThatServiceOnly()
    {
        ServiceCheck http = new() { Type = CheckType.Http, DrainStatus = 503 };
        Task served = ServeAsync("HTTP/1.1 503 Service Unavailable");

        ServiceReport report = await CheckAsync(
            new PortServiceCheck([new PortTarget("mail", _closed), new PortTarget("web", Open) { Check = http }], Probe(), []));
        await served;

        report.Status.Should().Be(ServingStatus.Serving);
        report.NotServing.Should().Equal("mail", "web");
        report.Draining.Should().Equal("web");
    }

    private static CheckRunner Probe(params IPAddress[] own) =>
        new(new CheckSecrets("/nonexistent"), TimeProvider.System) { Own = [.. own] };

    private Task ServeAsync(string head) => Task.Run(async () =>
    {
        using Socket socket = await _open.AcceptSocketAsync();
        await socket.ReceiveAsync(new byte[4096]);
        await socket.SendAsync(Encoding.ASCII.GetBytes($"{head}\r\nContent-Length: 0\r\n\r\n"));
    });

    /// <summary>Servers of a service with proxy_protocol close connections that begin with something else.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Check_OfAServiceWithProxyProtocol_BeginsWithTheHeaderAndEndsWithoutReset(bool isHttp)
    {
        PortRange port = new((ushort)Open.Port, (ushort)Open.Port);
        HttpServiceCheck http = new(new Uri($"http://{Open}/"), Probe(), [port]);
        PortServiceCheck tcp = new([new PortTarget("", Open) { Check = new ServiceCheck { Send = "PING" } }], Probe(), [port]);
        Task<ServiceReport> check = CheckAsync(isHttp ? http : tcp);

        using Socket accepted = await _open.AcceptSocketAsync();
        byte[] begin = new byte[16];
        (await accepted.ReceiveAsync(begin)).Should().Be(16);
        Convert.ToHexStringLower(begin).Should().Be("0d0a0d0a000d0a515549540a20000000");
        if (isHttp)
            await accepted.SendAsync("HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"u8.ToArray());

        (await check).Status.Should().Be(ServingStatus.Serving);
        while (await accepted.ReceiveAsync(begin) > 0)
        {
            // A reset would end this with an exception.
        }
    }

    [Fact]
    public async Task Exec_ExitsWithZero_Passes() =>
        (await CheckAsync(Exec(["/bin/true"]))).Should().Be(ServiceReport.Serving);

    [Fact]
    public async Task Exec_ExitsOtherwise_FailsWithTheCode()
    {
        ServiceReport report = await CheckAsync(Exec(["/bin/sh", "-c", "echo words; exit 3"]));

        report.Should().Match<ServiceReport>(r => r.Status == ServingStatus.NotServing && r.Detail == "/bin/sh exited with 3");
    }

    [Fact]
    public async Task Exec_MuchOutput_DoesNotStopIt() =>
        (await CheckAsync(Exec(["/bin/sh", "-c", "head -c 1000000 /dev/zero"]))).Should().Be(ServiceReport.Serving);

    /// <summary>The background process keeps the output open for longer than the timeout of a check.</summary>
    [Fact]
    public async Task Exec_LeavesAProcessBehind_Passes() =>
        (await CheckAsync(Exec(["/bin/sh", "-c", "sleep 90 & exit 0"]))).Should().Be(ServiceReport.Serving);

    [Fact]
    public async Task Exec_NoSuchProgram_FailsAndNamesIt() =>
        (await CheckAsync(Exec(["/nonexistent/check"]))).Detail.Should().StartWith("/nonexistent/check cannot be run");

    [Fact]
    public async Task Exec_Cancelled_IsKilled()
    {
        using CancellationTokenSource cancel = new();
        string pipe = Path.Combine(Path.GetTempPath(), Path.GetRandomFileName());
        using (Process make = Process.Start("mkfifo", pipe))
            await make.WaitForExitAsync();
        Task<ServiceReport> check = Exec(["/bin/sh", "-c", $"echo $$ > {pipe}; exec cat /dev/zero"])
            .CheckAsync(cancel.Token);
        // Opening a pipe for reading waits until it is also open for writing.
        using Process program = Process.GetProcessById(int.Parse(await File.ReadAllTextAsync(pipe), CultureInfo.InvariantCulture));
        File.Delete(pipe);

        await cancel.CancelAsync();

        await check.Invoking(c => c).Should().ThrowAsync<OperationCanceledException>();
        await program.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(60));
    }

    [Fact]
    public async Task Http_UrlWithHttps_AcceptsAnyCertificate()
    {
        using CertificatesWithUrls urls = new(withIntermediate: false);

        (await CheckAsync(new HttpServiceCheck(new Uri($"https://{urls.Serve("up")}/"), Probe(), []))).Should().Be(ServiceReport.Serving);
    }

    [Fact]
    public async Task Http_UnspecifiedAddress_StandsForLoopback() =>
        (await CheckAsync(new HttpServiceCheck(new Uri($"http://0.0.0.0:{_closed.Port}/"), Probe(), [])))
            .Detail.Should().StartWith($"connecting to {_closed}:");

    private static Task<ServiceReport> CheckAsync(IServiceCheck check) =>
        check.CheckAsync(CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));

    private static MachineServiceCheck Exec(string[] command) => new(new() { Exec = [.. command] }, new());
}
