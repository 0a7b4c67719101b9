using System.Net;
using System.Net.Sockets;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using GaleLb.Rpc.V1;
using Google.Protobuf;
using Grpc.Core;
using static GaleLb.Rpc.Tests.Support.Failures;

namespace GaleLb.Rpc.Tests.Client;

/// <summary>The results of failed calls, as far as callers depend on them.</summary>
public sealed class RpcChannelTests : IDisposable
{
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Fact]
    public async Task Call_NobodyListens_NeverLeftAndNamesTheCause()
    {
        // The socket is bound, so that no other test listens there.
        using Socket closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        using RpcChannel channel = new(new RpcChannelOptions
        {
            Host = "127.0.0.1",
            Time = new ManualTime(),
            Port = ((IPEndPoint)closed.LocalEndPoint!).Port,
        });

        RpcException e = await FailureOf(Replica.CallAsync(channel));

        e.StatusCode.Should().Be(StatusCode.Unavailable);
        e.NeverLeft.Should().BeTrue();
        e.Status.Describe().Should().Be("Connection refused");
    }

    [Fact]
    public async Task Connection_InBothDirections_HasSegmentsThatFitTheSmallestMtu()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        using RpcChannel channel = new(new RpcChannelOptions
        {
            Host = "127.0.0.1",
            Time = new ManualTime(),
            Port = ((IPEndPoint)listener.LocalEndpoint).Port,
        });
        Task call = Replica.CallAsync(channel);
        byte[] segmentSize = new byte[sizeof(int)];

        using (Socket accepted = await listener.AcceptSocketAsync().WaitAsync(Watchdog))
            accepted.GetRawSocketOption((int)SocketOptionLevel.Tcp, optionName: 2, segmentSize);

        BitConverter.ToInt32(segmentSize).Should().BeInRange(1200, 1220);
        listener.Stop();
        await FailureOf(call);
    }

    /// <summary>The server accepts the connection and sends nothing, like a host that hangs or a port of another service.</summary>
    [Fact]
    public async Task Call_HandshakeIsNotAnswered_NeverLeftAndNamesTheCause()
    {
        using TcpListener listener = new(IPAddress.Loopback, 0);
        listener.Start();
        ManualTime time = new();
        using RpcChannel channel = new(new RpcChannelOptions
        {
            Host = "127.0.0.1",
            Time = time,
            Port = ((IPEndPoint)listener.LocalEndpoint).Port,
            Tls = _certificates.Issue("node"),
            ConnectTimeout = TimeSpan.FromMinutes(1),
        });
        Task call = Replica.CallAsync(channel);
        using Socket silent = await listener.AcceptSocketAsync().WaitAsync(Watchdog);

        time.Advance(TimeSpan.FromMinutes(1));

        RpcException e = await FailureOf(call);

        e.StatusCode.Should().Be(StatusCode.Unavailable);
        e.NeverLeft.Should().BeTrue();
        e.Status.Describe().Should().Be("Connection timed out");
    }

    [Fact]
    public async Task Call_ConnectionIsLost_MayHaveArrived()
    {
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica
        {
            Proposed = async (_, context) =>
            {
                entered.SetResult();
                await Task.Delay(Timeout.Infinite, context.CancellationToken);
                return new ProposeResponse();
            },
        }.StartAsync();
        using CuttableProxy proxy = new(server.EndPoints[0]);
        using RpcChannel channel = new(new RpcChannelOptions { Host = "127.0.0.1", Port = proxy.Port, Time = new ManualTime() });
        Task call = Replica.CallAsync(channel);
        await entered.Task.WaitAsync(Watchdog);

        proxy.Cut();

        (await FailureOf(call)).NeverLeft.Should().BeFalse();
    }

    [Fact]
    public async Task Call_IsNotAnsweredInTime_IsDeadlineExceededOnBothSides()
    {
        ManualTime time = new();
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), ended = new(
            TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica
        {
            Proposed = async (_, context) =>
            {
                entered.SetResult();
                await using CancellationTokenRegistration registration = context.CancellationToken.Register(ended.SetResult);
                await ended.Task;
                return new ProposeResponse();
            },
        }.StartAsync();
        using RpcChannel channel = Replica.ChannelTo(server);
        PeerService.PeerServiceClient client = new(channel);
        Task call = time.CallAsync(TimeSpan.FromMinutes(1), late => client.ProposeAsync(new ProposeRequest(), cancellationToken: late));
        await entered.Task.WaitAsync(Watchdog);
        time.SetWrong(TimeSpan.FromHours(-1));

        time.Advance(TimeSpan.FromMinutes(1));

        (await FailureOf(call)).StatusCode.Should().Be(StatusCode.DeadlineExceeded);
        await ended.Task.WaitAsync(Watchdog);
    }

    [Fact]
    public async Task Call_ItsCallerGivesUp_IsCancelled()
    {
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica
        {
            Proposed = async (_, context) =>
            {
                entered.SetResult();
                await Task.Delay(Timeout.Infinite, context.CancellationToken);
                return new ProposeResponse();
            },
        }.StartAsync();
        using RpcChannel channel = Replica.ChannelTo(server);
        PeerService.PeerServiceClient client = new(channel);
        using CancellationTokenSource stop = new();
        Task call = new ManualTime().CallAsync(
            TimeSpan.FromMinutes(1), ended => client.ProposeAsync(new ProposeRequest(), cancellationToken: ended), stop.Token);
        await entered.Task.WaitAsync(Watchdog);

        await stop.CancelAsync();

        (await FailureOf(call)).StatusCode.Should().Be(StatusCode.Cancelled);
    }

    [Fact]
    public async Task Dispose_DuringACallAndBeforeOne_EndsBothAsCalls()
    {
        await using RpcServer server = await new Replica
        {
            Proposed = async (_, context) =>
            {
                await Task.Delay(Timeout.Infinite, context.CancellationToken);
                return new ProposeResponse();
            },
        }.StartAsync();
        RpcChannel channel = Replica.ChannelTo(server);
        Task during = CallAsync();

        channel.Dispose();

        await FailureOf(during);
        await FailureOf(CallAsync());

        Task CallAsync() => new ManualTime().CallAsync(
            TimeSpan.FromMinutes(1),
            ended => new PeerService.PeerServiceClient(channel).ProposeAsync(new ProposeRequest(), cancellationToken: ended));
    }

    [Fact]
    public async Task Send_ConnectionIsLost_EndsAsACallDoes()
    {
        await using RpcServer server = await new Replica().StartAsync();
        using CuttableProxy proxy = new(server.EndPoints[0]);
        using RpcChannel channel = new(new RpcChannelOptions { Host = "127.0.0.1", Port = proxy.Port, Time = new ManualTime() });
        using AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> call = Replica.Open(channel);
        await call.RequestStream.SendAsync(new ObservationBatch());
        await call.ResponseStream.MoveNext();

        proxy.Cut();

        // Some writes can succeed, because they are buffered before the connection is known to be broken.
        await FailureOf(Task.Run(async () =>
        {
            while (true)
                await call.RequestStream.SendAsync(new ObservationBatch());
        }));
    }

    /// <summary>A replica that stops no longer reads what it receives.</summary>
    [Theory]
    [InlineData(StatusCode.Unavailable)]
    [InlineData(StatusCode.OK)]
    public async Task Send_ServerEndsTheCallWithoutReading_Ends(StatusCode ending)
    {
        TaskCompletionSource release = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica
        {
            Exchanged = async context =>
            {
                await context.WriteResponseHeadersAsync([]);
                await release.Task;
                if (ending != StatusCode.OK)
                    throw new RpcException(new Status(ending, "stopping"));
            },
        }.StartAsync();
        using RpcChannel channel = Replica.ChannelTo(server);
        using AsyncClientStreamingCall<RaftFrame, ExchangeSummary> call = new PeerService.PeerServiceClient(channel).Exchange();
        // Larger than the server's flow-control window, so that it cannot be sent completely.
        RaftFrame large = new() { Message = ByteString.CopyFrom(new byte[3_000_000]) };
        Task send = call.SendAsync(large);
        await call.ResponseHeadersAsync.WaitAsync(Watchdog);
        send.IsCompleted.Should().BeFalse();

        release.SetResult();
        Task<ExchangeSummary> read = call.ResponseAsync;

        if (ending == StatusCode.OK)
            (await read.WaitAsync(Watchdog)).Should().Be(new ExchangeSummary());
        else
            (await FailureOf(read)).Status.Describe().Should().Be("Unavailable: stopping");
        await FailureOf(send);
    }

    [Fact]
    public async Task Send_WriteNeverEnds_EndsWithTheCall()
    {
        TaskCompletionSource<ExchangeSummary> answer = new();
        using AsyncClientStreamingCall<RaftFrame, ExchangeSummary> call = new(
            new StuckWriter(), answer.Task, Task.FromResult(Metadata.Empty), () => Status.DefaultSuccess, () => Metadata.Empty, () => { });
        Task send = call.SendAsync(new RaftFrame());
        send.IsCompleted.Should().BeFalse();

        answer.SetResult(new ExchangeSummary());

        (await FailureOf(send)).Status.Describe().Should().Be("Unavailable: the call has ended during a write");
    }

    [Fact]
    public async Task Call_FromASourceAddress_ComesFromThere()
    {
        string peer = "";
        await using RpcServer server = await new Replica
        {
            Proposed = (request, context) =>
            {
                peer = context.Peer;
                return Task.FromResult(Replica.Answer(request));
            },
        }.StartAsync();
        using RpcChannel channel = new(
            new RpcChannelOptions
            {
                Host = "127.0.0.1",
                Port = server.EndPoints[0].Port,
                SourceAddress = IPAddress.Parse("127.0.0.9"),
                Time = new ManualTime(),
            });

        await Replica.CallAsync(channel);

        peer.Should().StartWith("ipv4:127.0.0.9:");
        channel.LocalEndPoint!.Address.Should().Be(IPAddress.Parse("127.0.0.9"));
    }

    [Fact]
    public async Task Call_ByHostName_ReachesTheServer()
    {
        await using RpcServer server = await new Replica().StartAsync();
        using RpcChannel channel = new(
            new RpcChannelOptions { Host = "localhost", Port = server.EndPoints[0].Port, Time = new ManualTime() });

        (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
    }
}
