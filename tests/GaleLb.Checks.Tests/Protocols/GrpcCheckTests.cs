using System.IO.Compression;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

/// <summary>The test plays the server in frames of HTTP/2 (RFC 9113), so that it shares no code with the check.</summary>
public sealed class GrpcCheckTests : IDisposable
{
    private const string Preface = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n";
    private const char Data = '\0', Headers = '\u0001', Settings = '\u0004', GoAway = '\u0007';
    private const char EndHeaders = '\u0004', EndAll = '\u0005';

    private static readonly ServiceCheck Grpc = new() { Type = CheckType.Grpc };
    private static readonly string Begin = "\u0088" + Header("content-type", "application/grpc");

    private readonly ProbedServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("", "\b\u0001", "")]
    [InlineData("shop.Orders", "\b\u0001", "")]
    [InlineData("", "\b\u0002", "answered NOT_SERVING; SERVING was expected")]
    [InlineData("shop.Orders", "\b\u0002", "answered NOT_SERVING for \"shop.Orders\"; SERVING was expected")]
    [InlineData("", "", "answered UNKNOWN; SERVING was expected")]
    [InlineData("", "\b\t", "answered 9; SERVING was expected")]
    public async Task Run_StatusOfTheService_PassesOnlyIfServing(string service, string message, string detail)
    {
        await _server.BeginAsync(Grpc with { Service = service, Host = "api.example" });
        string request = await ReadCallAsync(_server.Stream);

        await _server.WriteAsync(Answer(message));

        request.Should().StartWith(Preface).And.Contain("/grpc.health.v1.Health/Check").And.Contain($"api.example:{_server.EndPoint.Port}")
            .And.Contain(Message(service.Length == 0 ? "" : $"\n{(char)service.Length}{service}"));
        CheckResult failed = new(CheckOutcome.Failed, $"{_server.EndPoint} {detail}") { HasOtherAnswer = true };
        (await _server.Result).Should().Be(detail.Length == 0 ? CheckResult.Passed : failed);
        await _server.Awaiting(server => server.ReadAsync()).Should().NotThrowAsync("the check closes without a reset");
    }

    [Theory]
    [InlineData("5", "", "answered NOT_FOUND; a health service that knows the service \"shop\" was expected")]
    [InlineData("12", "no%0Amethod", "answered UNIMPLEMENTED with \"no.method\"; a server with gRPC's health service was expected")]
    [InlineData("16", "who", "answered UNAUTHENTICATED with \"who\"; SERVING was expected")]
    [InlineData("1", "", "answered CANCELLED; SERVING was expected")]
    [InlineData("4", "", "answered DEADLINE_EXCEEDED; SERVING was expected")]
    [InlineData("0", "", "answered INTERNAL with *")]
    public async Task Run_CallFails_NamesItsStatus(string code, string text, string detail)
    {
        await _server.BeginAsync(Grpc with { Service = "shop" });
        await ReadCallAsync(_server.Stream);

        await _server.WriteAsync(
            Frame(Settings, '\0', 0, "") + Frame(Headers, EndAll, 1, Begin + Header("grpc-status", code) + Header("grpc-message", text)));

        CheckResult result = await _server.Result;
        (result.Outcome, result.MayBeOtherRole).Should().Be((CheckOutcome.Failed, false));
        result.Detail.Should().Match($"{_server.EndPoint} {detail}");
    }

    /// <summary>Some servers compress each answer, whatever their client accepts.</summary>
    [Theory]
    [InlineData(1, CheckOutcome.Passed)]
    [InlineData(40_000, CheckOutcome.Failed)]
    public async Task Run_CompressedAnswer_PassesUnlessItUnpacksToTooMuch(int repeats, CheckOutcome outcome)
    {
        using MemoryStream packed = new();
        await using (GZipStream packing = new(packed, CompressionLevel.SmallestSize))
            await packing.WriteAsync(Encoding.Latin1.GetBytes(string.Concat(Enumerable.Repeat("\b\u0001", repeats))));
        await _server.BeginAsync(Grpc);
        await ReadCallAsync(_server.Stream);

        await _server.WriteAsync(
            Frame(Settings, '\0', 0, "") + Frame(Headers, EndHeaders, 1, Begin + Header("grpc-encoding", "gzip"))
            + Frame(Data, '\0', 1, '\u0001' + Message(Encoding.Latin1.GetString(packed.ToArray()))[1..])
            + Frame(Headers, EndAll, 1, Header("grpc-status", "0")));

        CheckResult result = await _server.Result;
        result.Outcome.Should().Be(outcome);
        result.Detail.Contains("unpacks to more than 64 KiB", StringComparison.Ordinal).Should().Be(outcome == CheckOutcome.Failed);
    }

    public static TheoryData<string> NoAnswers =>
    [
        "", "HTTP/1.1 400 Bad Request\r\n\r\n", "\u0015\u0003\u0003\0\u0002\u0002\n",
        Frame(Settings, '\0', 0, "") + Frame(GoAway, '\0', 0, new string('\0', 8)),
        Answer("\u00ff"), Answer("\b\u0001")[..^1],
    ];

    [Theory]
    [MemberData(nameof(NoAnswers))]
    public async Task Run_ServerEndsWithoutAValidAnswer_Fails(string answer)
    {
        await _server.BeginAsync(Grpc);
        await ReadCallAsync(_server.Stream);

        CheckResult result = await _server.EndAsync(answer);

        result.Outcome.Should().Be(CheckOutcome.Failed);
        result.Detail.Should().StartWith($"{_server.EndPoint} answered no gRPC call");
    }

    [Fact]
    public async Task Run_SilentServer_FailsAndCloses()
    {
        await _server.BeginAsync(Grpc);
        await ReadCallAsync(_server.Stream);

        (await _server.TimeOutAsync()).Detail.Should().EndWith("accepted a connection, but did not answer in time");
        await _server.Awaiting(server => server.ReadAsync()).Should().NotThrowAsync();
    }

    [Fact]
    public async Task Run_ServerExpectsAProxyHeader_GetsItFirst()
    {
        Task<CheckResult> result = _server.Probe.RunAsync(new CheckTarget(Grpc, _server.EndPoint) { ExpectsHeader = true }, default);
        await using NetworkStream stream = new(await _server.AcceptAsync(), ownsSocket: true);
        byte[] header = new byte[16];
        await stream.ReadExactlyAsync(header);

        header.Should().StartWith("\r\n\r\n\0\r\nQUIT\n"u8.ToArray());
        (await ReadCallAsync(stream)).Should().StartWith(Preface);
        await stream.WriteAsync(Encoding.Latin1.GetBytes(Answer("\b\u0001")));
        (await result).Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData(true, "", "")]
    [InlineData(false, "", "does not offer HTTP/2 in its TLS handshake, which gRPC needs")]
    [InlineData(true, "other.example", "certificate is not valid for other.example")]
    public async Task Run_WithTls_NeedsHttp2AndAValidCertificate(bool offersHttp2, string host, string detail)
    {
        using CertificatesWithUrls files = new(withIntermediate: true);
        X509Certificate2Collection chain = [];
        chain.ImportFromPemFile(files.CertificatePath);
        using X509Certificate2 leaf = X509Certificate2.CreateFromPemFile(files.CertificatePath, files.KeyPath);
        _server.WriteSecret("ca", await File.ReadAllTextAsync(files.RootPath));
        await _server.BeginAsync(Grpc with { Tls = true, CaFile = "ca", Host = host });
        await using SslStream secure = new(_server.Stream, leaveInnerStreamOpen: true);

        Task handshake = secure.AuthenticateAsServerAsync(new SslServerAuthenticationOptions
        {
            ServerCertificateContext = SslStreamCertificateContext.Create(leaf, chain, offline: true),
            ApplicationProtocols = offersHttp2 ? [SslApplicationProtocol.Http2] : null,
        });
        await handshake.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
        if (detail.Length == 0)
        {
            await ReadCallAsync(secure);
            await secure.WriteAsync(Encoding.Latin1.GetBytes(Answer("\b\u0001")));
        }

        CheckResult result = await _server.Result;
        result.Outcome.Should().Be(detail.Length == 0 ? CheckOutcome.Passed : CheckOutcome.Failed);
        result.Detail.Should().EndWith(detail);
    }

    /// <summary>Reads up to the end of the request. Each character stands for a byte.</summary>
    private static async Task<string> ReadCallAsync(Stream stream)
    {
        string all = await ReadAsync(Preface.Length), head;
        do
        {
            head = await ReadAsync(9);
            all += head + await ReadAsync((head[1] << 8) | head[2]);
        }
        while (head[3] != Data || (head[4] & 1) == 0);
        return all;

        async Task<string> ReadAsync(int count)
        {
            byte[] bytes = new byte[count];
            await stream.ReadExactlyAsync(bytes);
            return Encoding.Latin1.GetString(bytes);
        }
    }

    private static string Answer(string message) => Frame(Settings, '\0', 0, "") + Frame(Headers, EndHeaders, 1, Begin)
        + Frame(Data, '\0', 1, Message(message)) + Frame(Headers, EndAll, 1, Header("grpc-status", "0"));

    private static string Frame(char type, char flags, int stream, string body) =>
        $"\0\0{(char)body.Length}{type}{flags}\0\0\0{(char)stream}{body}";

    private static string Header(string name, string value) => $"\0{(char)name.Length}{name}{(char)value.Length}{value}";

    private static string Message(string body) => $"\0\0\0\0{(char)body.Length}{body}";
}
