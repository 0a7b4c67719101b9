using System.Net;
using System.Net.Sockets;
using System.Text;
using GaleLb.Configuration.Options;
using GaleLb.Node.Load;

namespace GaleLb.Node.Tests.Load;

public sealed class NodeLoadTests
{
    [Theory]
    [InlineData("echo 17", 17)]
    [InlineData("echo ' 0 '; echo more", 0)]
    [InlineData("printf 4294967295; sleep 90 > /dev/null &", 4294967295)]
    public async Task Measure_ProgramPrintsANumber_ReturnsIt(string script, uint load) =>
        (await MeasureAsync(new NodeLoadOptions { Exec = ["/bin/sh", "-c", script] })).Should().Be(load);

    [Theory]
    [InlineData("echo -1", "/bin/sh returned \"-1\"; expected a whole number from 0 to 4294967295")]
    [InlineData("echo 0.5", "/bin/sh returned \"0.5\"; expected a whole number from 0 to 4294967295")]
    [InlineData("printf '\\033[2J\\n'", "/bin/sh returned \"?[2J\"; expected a whole number from 0 to 4294967295")]
    [InlineData("true", "/bin/sh returned nothing; expected a whole number from 0 to 4294967295")]
    [InlineData("echo 5; exit 3", "/bin/sh exited with 3")]
    [InlineData("printf x%070dy 0", "/bin/sh returned \"x0*0…\"; expected *")]
    public async Task Measure_ProgramFails_NamesTheReason(string script, string reason)
    {
        Func<Task> measure = () => MeasureAsync(new NodeLoadOptions { Exec = ["/bin/sh", "-c", script] });

        (await measure.Should().ThrowAsync<LoadException>()).WithMessage(reason);
    }

    [Fact]
    public async Task Measure_NoSuchProgram_NamesIt()
    {
        Func<Task> measure = () => MeasureAsync(new NodeLoadOptions { Exec = ["/nonexistent/load"] });

        (await measure.Should().ThrowAsync<LoadException>()).Which.Message.Should().StartWith("/nonexistent/load cannot be run");
    }

    [Fact]
    public async Task Measure_NoOutputInTime_Fails()
    {
        using NodeLoad source = new(new NodeLoadOptions { Exec = ["/bin/sh", "-c", "exec sleep 90"] });
        using CancellationTokenSource timeout = new(TimeSpan.FromMilliseconds(200));

        Func<Task> measure = () => source.MeasureAsync([], timeout.Token).WaitAsync(TimeSpan.FromSeconds(60));

        (await measure.Should().ThrowAsync<LoadException>()).WithMessage("/bin/sh did not answer in time");
    }

    [Theory]
    [InlineData("200 OK", "42\n", 42u, null)]
    [InlineData("200 OK", "busy", null, "returned \"busy\"; expected a whole number")]
    [InlineData("503 Service Unavailable", "42", null, "answered 503; 200 to 299 was expected")]
    public async Task Measure_HttpResponse_IsRead(string status, string body, uint? load, string? reason)
    {
        using TcpListener server = new(IPAddress.Loopback, 0);
        server.Start();
        Task served = Task.Run(async () =>
        {
            using Socket socket = await server.AcceptSocketAsync();
            await socket.ReceiveAsync(new byte[4096]);
            await socket.SendAsync(Encoding.ASCII.GetBytes($"HTTP/1.1 {status}\r\nContent-Length: {body.Length}\r\n\r\n{body}"));
        });
        NodeLoadOptions options = new() { Http = new Uri($"http://{server.LocalEndpoint}/load?token=secret") };

        Func<Task<uint>> measure = () => MeasureAsync(options);

        if (reason is null)
            (await measure()).Should().Be(load);
        else
            (await measure.Should().ThrowAsync<LoadException>()).WithMessage($"http://{server.LocalEndpoint}/load {reason}*");
        await served;
    }

    [Fact]
    public async Task Measure_HttpsWithAnUnknownIssuer_FetchesNothing()
    {
        using CertificatesWithUrls urls = new(withIntermediate: false);

        (await MeasureAsync(new NodeLoadOptions { Http = new Uri($"https://{urls.Serve("42")}/load") })).Should().Be(42);

        urls.Fetches.Should().Be(0);
    }

    private static async Task<uint> MeasureAsync(NodeLoadOptions options)
    {
        using NodeLoad source = new(options);
        return await source.MeasureAsync([], CancellationToken.None).WaitAsync(TimeSpan.FromSeconds(60));
    }
}
