using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;
using GaleLb.Rpc.V1;
using Grpc.Core;
using static GaleLb.Rpc.Tests.Support.Failures;

namespace GaleLb.Rpc.Tests.Server;

public sealed class RpcServerTests
{
    [Fact]
    public async Task StopAsync_WithAnOpenStream_CancelsItAndDoesNotWait()
    {
        RpcServer server = await new Replica().StartAsync(
            new RpcServerOptions { EndPoints = [Replica.AnyPort], StopTimeout = TimeSpan.FromMinutes(10), Time = new ManualTime() });
        using RpcChannel channel = Replica.ChannelTo(server);
        using AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> call = Replica.Open(channel);
        await call.RequestStream.WriteAsync(new ObservationBatch());
        await call.ResponseStream.MoveNext();
        Task read = call.ResponseStream.MoveNext();

        await server.StopAsync().WaitAsync(Watchdog);

        await FailureOf(read);
        await server.DisposeAsync();
    }

    [Fact]
    public async Task StopAsync_DuringAUnaryCall_LetsItFinish()
    {
        TaskCompletionSource entered = new(TaskCreationOptions.RunContinuationsAsynchronously), release = new(
            TaskCreationOptions.RunContinuationsAsynchronously);
        RpcServer server = await new Replica
        {
            Proposed = async (request, context) =>
            {
                entered.SetResult();
                await release.Task.WaitAsync(context.CancellationToken);
                return Replica.Answer(request);
            },
        }.StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], StopTimeout = Watchdog, Time = new ManualTime() });
        using RpcChannel channel = Replica.ChannelTo(server);
        Task<ProposeResponse> call = Replica.CallAsync(channel, "abc");
        await entered.Task.WaitAsync(Watchdog);

        Task stop = server.StopAsync();
        release.SetResult();

        (await call.WaitAsync(Watchdog)).Index.Should().Be(3);
        await stop.WaitAsync(Watchdog);
        await server.DisposeAsync();
    }

    [Fact]
    public async Task Authorize_Refusing_EndsTheCallBeforeTheHandler()
    {
        bool called = false;
        await using RpcServer server = await new Replica
        {
            Proposed = (request, _) =>
            {
                called = true;
                return Task.FromResult(Replica.Answer(request));
            },
        }.StartAsync(new RpcServerOptions
        {
            EndPoints = [Replica.AnyPort],
            Time = new ManualTime(),
            Authorize = http => new Status(StatusCode.PermissionDenied, $"100 % größer: {http.Connection.RemoteIpAddress}"),
        });
        using RpcChannel channel = Replica.ChannelTo(server);

        (await FailureOf(Replica.CallAsync(channel))).Status.Describe().Should().Be("PermissionDenied: 100 % größer: 127.0.0.1");
        called.Should().BeFalse();
    }

    [Fact]
    public async Task Call_ServiceFails_IsUnknownToTheCallerAndReportedHere()
    {
        TaskCompletionSource<string> reported = new(TaskCreationOptions.RunContinuationsAsynchronously);
        await using RpcServer server = await new Replica { Proposed = (_, _) => throw new InvalidDataException("inside") }.StartAsync(
            new RpcServerOptions
            {
                EndPoints = [Replica.AnyPort],
                Time = new ManualTime(),
                Failed = (method, error) => reported.SetResult($"{method}: {error.Message}"),
            });
        using RpcChannel channel = Replica.ChannelTo(server);

        RpcException e = await FailureOf(Replica.CallAsync(channel));

        e.StatusCode.Should().Be(StatusCode.Unknown);
        e.Message.Should().NotContain("inside");
        (await reported.Task.WaitAsync(Watchdog)).Should().Be("/galelb.v1.PeerService/Propose: inside");
    }

    /// <summary>A node that is configured with another port of the replica gets this error, even if it may not call that port.</summary>
    [Fact]
    public async Task Call_OfAServiceThatIsNotThere_IsUnimplementedAlsoForThoseWhoMayNotCall()
    {
        await using RpcServer server = await new Replica().StartAsync(
            new RpcServerOptions
            {
                EndPoints = [Replica.AnyPort],
                Authorize = _ => new Status(StatusCode.PermissionDenied, ""),
                Time = new ManualTime(),
            });
        using RpcChannel channel = Replica.ChannelTo(server);

        RpcException e = await FailureOf(new NodeService.NodeServiceClient(channel).GetConfigAsync(new GetConfigRequest()).ResponseAsync);

        e.StatusCode.Should().Be(StatusCode.Unimplemented);
    }

    [Theory]
    [InlineData("beyond the limit", "00000003e9", "8")]
    [InlineData("compressed", "0100000000", "12")]
    [InlineData("empty", "0000000000", "0")]
    [InlineData("malformed", "00000000010a", "3")]
    public async Task Call_MessageThatMayNotBeSent_IsRefused(string because, string body, string status)
    {
        await using RpcServer server = await new Replica()
            .StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], MessageBytesMax = 1000, Time = new ManualTime() });
        using HttpClient http = new();
        using HttpRequestMessage request = new(HttpMethod.Post, $"http://{server.EndPoints[0]}/galelb.v1.PeerService/Propose")
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = new ByteArrayContent(Convert.FromHexString(body)),
        };
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/grpc");
        request.Headers.Add("grpc-encoding", "gzip");

        using HttpResponseMessage response = await http.SendAsync(request);

        response.Headers.Concat(response.TrailingHeaders).Single(header => header.Key == "grpc-status").Value
            .Should().Equal([status], because);
    }

    [Fact]
    public async Task CallsMax_Reached_FurtherCallsAreResourceExhausted()
    {
        await using RpcServer server = await new Replica()
            .StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], CallsMax = 1, Time = new ManualTime() });
        using RpcChannel channel = Replica.ChannelTo(server);
        using AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> call = Replica.Open(channel);
        await call.RequestStream.WriteAsync(new ObservationBatch());
        await call.ResponseStream.MoveNext();

        (await FailureOf(Replica.CallAsync(channel))).StatusCode.Should().Be(StatusCode.ResourceExhausted);

        await call.RequestStream.CompleteAsync();
        (await call.ResponseStream.MoveNext()).Should().BeFalse();
    }

    [Fact]
    public async Task ConnectionsMax_Reached_FurtherConnectionsAreClosed()
    {
        await using RpcServer server = await new Replica()
            .StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], ConnectionsMax = 1, Time = new ManualTime() });
        using RpcChannel first = Replica.ChannelTo(server);
        using RpcChannel second = Replica.ChannelTo(server);
        await Replica.CallAsync(first);

        await FailureOf(Replica.CallAsync(second));
    }

    /// <summary>The address can keep only one open connection, which is its share.</summary>
    [Fact]
    public async Task ConnectionsMax_WantedByOneAddress_OthersAreServed()
    {
        await using RpcServer server = await new Replica()
            .StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], ConnectionsMax = 8, Time = new ManualTime() });
        List<Socket> greedy = [];
        try
        {
            for (int i = 0; i < 8; i++)
            {
                greedy.Add(new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
                greedy[i].Bind(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
                await greedy[i].ConnectAsync(server.EndPoints[0]);
            }
            List<Task<int>> closed = [.. greedy.Select(socket => socket.ReceiveAsync(new byte[1]))];
            for (int i = 1; i < greedy.Count; i++)
                closed.Remove(await Task.WhenAny(closed).WaitAsync(Watchdog));

            using RpcChannel channel = Replica.ChannelTo(server);
            (await Replica.CallAsync(channel)).Index.Should().Be(1);
        }
        finally
        {
            greedy.ForEach(socket => socket.Dispose());
        }
    }

    [Fact]
    public async Task StreamsPerConnectionMax_Reached_ClientOpensAnotherConnection()
    {
        HashSet<int> ports = [];
        await using RpcServer server = await new Replica
        {
            Observed = async (batches, answers, context) =>
            {
                lock (ports)
                    ports.Add(context.GetHttpContext().Connection.RemotePort);
                await foreach (ObservationBatch _ in batches.ReadAllAsync(context.CancellationToken))
                    await answers.WriteAsync(new ObservationAnswers());
            },
        }.StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], StreamsPerConnectionMax = 1, Time = new ManualTime() });
        using RpcChannel channel = Replica.ChannelTo(server);
        // One after the other, because a client learns the limit with the first response.
        using AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> first = Replica.Open(channel);
        await AskAsync(first);
        using AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> second = Replica.Open(channel);
        await AskAsync(second);

        ports.Should().HaveCount(2);

        static async Task AskAsync(AsyncDuplexStreamingCall<ObservationBatch, ObservationAnswers> call)
        {
            await call.RequestStream.WriteAsync(new ObservationBatch()).WaitAsync(Watchdog);
            (await call.ResponseStream.MoveNext().WaitAsync(Watchdog)).Should().BeTrue();
        }
    }

    [Fact]
    public async Task StartAsync_PortInUse_ThrowsAndNamesIt()
    {
        using TcpListener taken = new(IPAddress.Loopback, 0);
        taken.Start();
        IPEndPoint endPoint = (IPEndPoint)taken.LocalEndpoint;
        await using RpcServer server = new(
            new RpcServerOptions { EndPoints = [endPoint], Time = new ManualTime() });

        Func<Task> start = () => server.StartAsync();

        (await start.Should().ThrowAsync<IOException>()).Which.Message.Should().Contain(endPoint.ToString());
    }

    /// <summary>The server only binds these addresses, which are reserved for documentation. Nothing is sent to them.</summary>
    [Theory]
    [InlineData("192.0.2.77")]
    [InlineData("2001:db8::77")]
    public async Task StartAsync_AddressHasExpiredSinceItWasRead_ServesOnTheOthers(string expired)
    {
        ListenAddresses addresses = new([Replica.AnyPort, new IPEndPoint(IPAddress.Parse(expired), 0)], () => []);

        await using RpcServer server = await new Replica().StartAsync(
            new RpcServerOptions { EndPoints = addresses, Time = new ManualTime() });

        using RpcChannel channel = Replica.ChannelTo(server);
        (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
    }

    [Fact]
    public async Task Refresh_MachineHasAnotherAddressNow_ServesThereToo()
    {
        using TcpListener reserved = new(IPAddress.Parse("127.0.0.2"), 0);
        reserved.Start();
        IPEndPoint later = (IPEndPoint)reserved.LocalEndpoint;
        List<IPEndPoint> present = [];
        ListenAddresses addresses = new([Replica.AnyPort], () => present);
        await using RpcServer server = await new Replica()
            .StartAsync(new RpcServerOptions { EndPoints = addresses, Time = new ManualTime() });
        present.Add(later);
        addresses.Refresh();
        addresses.Problems.Should().ContainSingle().Which.Should().StartWith($"cannot listen on {later}");

        reserved.Stop();
        addresses.Refresh();

        addresses.Problems.Should().BeEmpty();
        addresses.Should().Contain(later);
        using RpcChannel channel = new(
            new RpcChannelOptions { Host = later.Address.ToString(), Port = later.Port, Time = new ManualTime() });
        (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
    }

    [IPv6Fact]
    public async Task StartAsync_TwoEndPoints_ServesOnBoth()
    {
        await using RpcServer server = await new Replica()
            .StartAsync(
                new RpcServerOptions { EndPoints = [Replica.AnyPort, new IPEndPoint(IPAddress.IPv6Loopback, 0)], Time = new ManualTime() });

        server.EndPoints.Should().HaveCount(2);
        foreach (IPEndPoint endPoint in server.EndPoints)
        {
            using RpcChannel channel = new(
                new RpcChannelOptions { Host = endPoint.Address.ToString(), Port = endPoint.Port, Time = new ManualTime() });
            (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Call_FailsBecauseItsClientHasGone_IsNotReported(bool isCancelled)
    {
        Exception? reported = null;
        await using RpcServer server = await new Replica
        {
            Proposed = async (_, context) =>
            {
                if (!isCancelled)
                    throw new IOException("the stream was reset");
                context.GetHttpContext().Abort();
                await Task.Delay(Timeout.Infinite, context.CancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                throw new InvalidOperationException("the call is complete");
            },
        }.StartAsync(new RpcServerOptions { EndPoints = [Replica.AnyPort], Time = new ManualTime(), Failed = (_, e) => reported = e });
        using RpcChannel channel = Replica.ChannelTo(server);

        await FailureOf(Replica.CallAsync(channel));
        await server.StopAsync();

        reported.Should().BeNull();
    }

    [Fact]
    public void Constructor_WithoutAnAddress_Throws() =>
        Assert.Throws<ArgumentException>(() => new RpcServer(new RpcServerOptions { EndPoints = [], Time = new ManualTime() }));

    [Fact]
    public async Task StartAsync_Twice_Throws()
    {
        await using RpcServer server = await new Replica().StartAsync();

        await Assert.ThrowsAsync<InvalidOperationException>(() => server.StartAsync());
    }

    [Fact]
    public void Refresh_BeforeTheServerStarts_LeavesNewAddressesForLater()
    {
        ListenAddresses addresses = new([], () => [Replica.AnyPort]);
        List<IPEndPoint> listening = [];

        addresses.Refresh();
        addresses.Follow(listening.Add);

        listening.Should().Equal(Replica.AnyPort);
    }
}
