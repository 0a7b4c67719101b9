using System.Net;
using System.Net.Sockets;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Tests;

/// <summary>Tests how galectl reads server-sent events, and how long it waits for them.</summary>
public sealed class EventStreamTests
{
    [Fact]
    public async Task ReadAll_SeveralDataLinesAndAFieldWithoutColon_JoinsThem()
    {
        using StringReader lines = new(": comment\n\nevent: a\ndata: one\ndata\ndata:two\n\ndata: incomplete\n");
        List<ServerEvent> received = [];

        await ServerEvent.ReadAllAsync(() => lines.ReadLineAsync(CancellationToken.None), received.Add);

        received.Should().Equal(new ServerEvent("a", null, "one\n\ntwo"));
    }

    [Theory]
    [InlineData(5, 15)]
    [InlineData(40, 40)]
    public async Task Stream_FallsSilent_WaitsForTheTimeoutButAtLeast15Seconds(int timeout, int waited)
    {
        using TcpListener replica = new(IPAddress.Loopback, 0);
        replica.Start();
        ManualTime time = new();
        using ApiClient client = ClientOf(replica, timeout, time);
        TimeSpan? due = null;

        Task<string> ended = client.StreamAsync(client.Addresses[0], "events", _ => LetTimeRunOut(), CancellationToken.None);
        using Socket connection = await replica.AcceptSocketAsync();
        await connection.ReceiveAsync(new byte[4096]);
        await connection.SendAsync("HTTP/1.1 200 OK\r\nContent-Type: text/event-stream\r\n\r\nid: 1\n\n"u8.ToArray());

        (await ended).Should().Be($"no data received for {waited}s");
        due.Should().Be(TimeSpan.FromSeconds(waited));

        void LetTimeRunOut()
        {
            due = time.NextDue;
            time.Advance(due!.Value);
        }
    }

    [Fact]
    public async Task Stream_NeverBegins_NamesTheTimeout()
    {
        using TcpListener replica = new(IPAddress.Loopback, 0);
        replica.Start();
        ManualTime time = new();
        using ApiClient client = ClientOf(replica, timeout: 5, time);

        Task<string> ended = client.StreamAsync(client.Addresses[0], "events", _ => { }, CancellationToken.None);
        time.Advance(TimeSpan.FromSeconds(5));

        (await ended).Should().Be("no data received for 5s");
    }

    private static ApiClient ClientOf(TcpListener replica, int timeout, ManualTime time) =>
        new([new Uri($"http://{replica.LocalEndpoint}")], TimeSpan.FromSeconds(timeout), null, new(), time);
}
