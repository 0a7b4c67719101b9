using System.Net;
using System.Net.Sockets;
using GaleLb.State.Services;

namespace GaleLb.Checks.Tests.Protocols;

public sealed class DnsCheckTests : IDisposable
{
    private const string Question = "0161" + "0474657374" + "00" + "0006" + "0001";

    private static readonly ServiceCheck Soa = new() { Type = CheckType.Dns, Query = "a.test.", QueryType = 6 };

    private readonly ProbedServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("8180 0001 0001 0000 0000" + Question, "")]
    [InlineData("8380 0001 0000 0000 0000" + Question, "")]
    [InlineData("8180 0001 0000 0001 0000" + Question, "answered without a record for a.test. SOA")]
    [InlineData("8182 0001 0000 0000 0000" + Question, "answered SERVFAIL for a.test. SOA")]
    [InlineData("8105 0000 0000 0000 0000", "answered REFUSED for a.test. SOA")]
    [InlineData("8109 0000 0000 0000 0000", "answered error 9 for a.test. SOA")]
    public async Task Run_ByUdp_EvaluatesOnlyTheAnswerToItsQuestion(string answer, string detail)
    {
        using UdpClient server = new(new IPEndPoint(IPAddress.Loopback, 0));
        IPEndPoint target = (IPEndPoint)server.Client.LocalEndPoint!;
        Task<CheckResult> check = _server.Probe.RunAsync(new CheckTarget(Soa, target), CancellationToken.None);

        UdpReceiveResult query = await server.ReceiveAsync();
        byte[] id = query.Buffer[..2], otherId = [id[0], (byte)~id[1]];
        byte[][] datagrams =
        [
            query.Buffer, [.. otherId, .. Bytes("8183 0001 0000 0000 0000" + Question)],
            [.. id, .. Bytes("8180 0001 0001 0000 0000 0162" + Question[4..])], [.. id, .. Bytes("8183")],
            [.. id, .. Bytes("8180 0001 0001 0000 0000")],
            [.. id, .. Bytes(answer)],
        ];
        foreach (byte[] datagram in datagrams)
            await server.SendAsync(datagram, query.RemoteEndPoint);

        query.Buffer[2..].Should().Equal(Bytes("0100 0001 0000 0000 0000" + Question));
        (await check).Should().Be(detail.Length == 0 ? CheckResult.Passed : new(CheckOutcome.Failed, $"{target} {detail}"));
    }

    [Fact]
    public async Task Run_ForATcpService_AsksByTcp()
    {
        await _server.BeginAsync(Soa);
        byte[] message = new byte[2 + 24];
        await _server.Stream.ReadExactlyAsync(message);
        message[..2].Should().Equal(0, 24);

        (message[4], message[9]) = (0x81, 1);
        await _server.Stream.WriteAsync(message);

        (await _server.Result).Should().Be(CheckResult.Passed);
    }

    [Theory]
    [InlineData("", false, "answered nothing; an answer of DNS was expected")]
    [InlineData("", true, "accepted a connection, but did not answer in time")]
    [InlineData("ab", true, "answered the bytes 6162; an answer of DNS was expected")]
    public async Task Run_ByTcpWithoutAWholeAnswer_SaysWhatArrived(string answer, bool timesOut, string detail)
    {
        await _server.BeginAsync(Soa);
        await _server.Stream.ReadExactlyAsync(new byte[2 + 24]);
        await _server.WriteAsync(answer);
        await _server.UntilReadAsync();

        CheckResult result = await (timesOut ? _server.TimeOutAsync() : _server.EndAsync(""));

        result.Should().Be(
            new CheckResult(CheckOutcome.Failed, $"{_server.EndPoint} {detail}") { IsBrokenOff = timesOut && answer.Length == 0 });
    }

    [Fact]
    public async Task Run_ByTcpAndTheAnswerEndsBeforeItsRecord_Fails()
    {
        await _server.BeginAsync(Soa);
        byte[] message = new byte[2 + 24];
        await _server.Stream.ReadExactlyAsync(message);

        (message[1], message[4], message[9]) = (40, 0x81, 1);
        await _server.Stream.WriteAsync(message);

        (await _server.EndAsync("")).Detail.Should().EndWith("an answer of DNS was expected");
    }

    private static byte[] Bytes(string hex) => Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal));
}
