using System.Net.Sockets;
using System.Text;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Rest.Server;

public sealed class ResponseBuffersTests
{
    private const int ResponseBytes = 100_000;

    private readonly ManualTime _time = new();
    private readonly ResponseBuffers _buffers;

    public ResponseBuffersTests() => _buffers = new ResponseBuffers(_time, NullLogger.Instance, bytesMax: 3 * ResponseBytes);

    [Fact]
    public async Task Run_WhileOthersReadNothing_IsServedAndCutsOffTheOldest()
    {
        Connection[] stuck = [.. Enumerable.Range(0, 5).Select(_ => new Connection(reads: false))];
        Task[] sending = [.. stuck.Select(RunAsync)];
        stuck.Select(c => c.IsCutOff).Should().Equal(true, true, false, false, false);
        _buffers.Unread.Should().Be(3 * ResponseBytes);

        Connection reader = new(reads: true);
        await RunAsync(reader);

        reader.Taken.Should().Be(ResponseBytes);
        stuck.Select(c => c.IsCutOff).Should().Equal(true, true, true, false, false);
        await Task.WhenAll(sending[..3]);
        _buffers.Unread.Should().Be(2 * ResponseBytes);
    }

    [Fact]
    public async Task Run_LargerThanTheLimit_IsCutOffOnlyByOtherLargeOnes()
    {
        Connection[] large = [.. Enumerable.Range(0, 3).Select(_ => new Connection(reads: false))];
        Task Send(Connection to) =>
            _buffers.RunAsync(to.Context, context => context.Response.WriteAsync(new string('x', 5 * ResponseBytes)));
        Task backup = Send(large[0]);

        await RunAsync(new Connection(reads: true));
        large[0].IsCutOff.Should().BeFalse();

        _ = Send(large[1]);
        _ = Send(large[2]);
        await backup;
        large.Select(connection => connection.IsCutOff).Should().Equal(true, false, false);
    }

    [Fact]
    public async Task Run_PastTheDeadline_IsCutOff()
    {
        Connection stuck = new(reads: false);
        Task sending = RunAsync(stuck);

        _time.Advance(ResponseBuffers.Deadline - TimeSpan.FromTicks(1));
        stuck.IsCutOff.Should().BeFalse();
        _time.Advance(TimeSpan.FromTicks(1));
        await sending;

        stuck.IsCutOff.Should().BeTrue();
        _buffers.Unread.Should().Be(0);
    }

    [Fact]
    public async Task Run_ThatFailsHalfway_HasSentNothing()
    {
        Connection reader = new(reads: true);

        await _buffers.Invoking(b => b.RunAsync(reader.Context, async context =>
        {
            await context.Response.WriteAsync("half");
            throw new InvalidDataException();
        })).Should().ThrowAsync<InvalidDataException>();

        reader.Taken.Should().Be(0);
        await reader.Context.Response.WriteAsync("error");
        reader.Taken.Should().Be("error".Length);
    }

    [Fact]
    public async Task Run_OfAStream_SendsEachPartAtOnce()
    {
        Connection reader = new(reads: true);

        await _buffers.RunAsync(reader.Context, async context =>
        {
            context.Features.GetRequiredFeature<IHttpResponseBodyFeature>().DisableBuffering();
            await context.Response.WriteAsync("event");
            reader.Taken.Should().Be("event".Length);
        });
    }

    /// <summary>Connections that request a large state and never read the answer, as with curl and a paused pager.</summary>
    [Fact]
    [Trait("Category", "Extended")]
    public async Task State_WhileManyReadNothing_IsServedToOthers()
    {
        await using ApiHarness api = (await ApiHarness.StartAsync()).WithRoutable(2);
        for (int i = 0; i < 2_000; i++)
            api.Replica.Apply(new BlockClients(new ClientPrefix(new([10, 0, (byte)(i >> 8), (byte)i]), 32), null, new string('x', 1_000)));
        List<TcpClient> stuck = [];
        for (int i = 0; i < 8; i++)
        {
            TcpClient client = new() { ReceiveBufferSize = 4_096 };
            await client.ConnectAsync(api.Address.Host, api.Address.Port);
            await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes("GET /api/v1/state HTTP/1.1\r\nHost: localhost\r\n\r\n"));
            stuck.Add(client);
        }

        (await api.GetAsync("state")).Being(200).Json.GetProperty("blocks").GetArrayLength().Should().Be(2_000);
        (await api.GetAsync("explain?src=198.51.100.7:40000&dst=203.0.113.10:8080")).Being(200);
        stuck.ForEach(client => client.Dispose());
    }

    private Task RunAsync(Connection connection) =>
        _buffers.RunAsync(connection.Context, context => context.Response.WriteAsync(new string('x', ResponseBytes)));

    /// <summary>A caller that either reads everything immediately or reads nothing until the connection is aborted.</summary>
    private sealed class Connection : Stream, IHttpRequestLifetimeFeature
    {
        private readonly CancellationTokenSource _cut = new();
        private readonly bool _reads;

        public Connection(bool reads)
        {
            _reads = reads;
            Context = new DefaultHttpContext();
            Context.Features.Set<IHttpRequestLifetimeFeature>(this);
            Context.Features.Set<IHttpResponseBodyFeature>(new StreamResponseBodyFeature(this));
            RequestAborted = _cut.Token;
        }

        public DefaultHttpContext Context { get; }
        public long Taken { get; private set; }
        public bool IsCutOff => _cut.IsCancellationRequested;
        public CancellationToken RequestAborted { get; set; }
        public override bool CanRead => false;
        public override bool CanSeek => false;
        public override bool CanWrite => true;
        public override long Length => throw new NotSupportedException();
        public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

        public void Abort() => _cut.Cancel();

        public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
        {
            if (!_reads)
                await Task.Delay(Timeout.Infinite, cancellationToken);
            Taken += buffer.Length;
        }

        public override Task FlushAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public override void Flush()
        {
        }

        public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException();
        public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();
        public override void SetLength(long value) => throw new NotSupportedException();
        public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException();
    }
}
