using System.Net;
using GaleLb.Consensus.Wire;
using GaleLb.LoadBalancer.Peers;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.V1;
using GaleLb.State.Log;
using Google.Protobuf;
using Grpc.Health.V1;
using Grpc.HealthCheck;

namespace GaleLb.LoadBalancer.Tests.Peers;

/// <summary>A leader sends heartbeats to a follower, whose port also serves gRPC.</summary>
public sealed class HeartbeatConnectionTests : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly MemberId Leader = new(0x11), Follower = new(0x22);

    private readonly TaskCompletionSource<RaftFrame> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly HeartbeatListener _listener;
    private readonly RpcServer _server;
    private Func<RaftFrame, RaftFrame> _reply = static frame => frame;

    public HeartbeatConnectionTests()
    {
        _listener = new HeartbeatListener(
            (caller, _) => caller == Leader, (caller, frame) => _listener!.TryAnswer(caller, _reply(frame)).Should().BeTrue());
        _server = new RpcServer(
            new RpcServerOptions
            {
                EndPoints = [new IPEndPoint(IPAddress.Loopback, 0)],
                ServeOther = _listener.Greet,
                Time = new ManualTime(),
            },
            binder => Health.BindService(binder, new HealthServiceImpl()));
    }

    public Task InitializeAsync() => _server.StartAsync();

    public async Task DisposeAsync() => await _server.DisposeAsync();

    [Fact]
    public async Task TrySend_FollowerAnswers_BothTakeTheSameConnection()
    {
        using HeartbeatConnection connection = Connect(Leader);
        RaftFrame sent = new() { Message = ByteString.CopyFrom(new byte[2000]) };

        await UntilAsync(() => connection.TrySend(sent));

        (await _answer.Task.WaitAsync(Patience)).Should().Be(sent);
        _listener.IsAwaited(Leader).Should().BeFalse("each heartbeat has one answer");
        connection.IsReady.Should().BeTrue();
    }

    /// <summary>Otherwise, a leader would go on to send into a connection that has failed.</summary>
    [Fact]
    public async Task TrySend_LastOneIsNotAnswered_ReturnsFalse()
    {
        using ManualResetEventSlim answers = new();
        _reply = frame =>
        {
            answers.Wait(Patience);
            return frame;
        };
        using HeartbeatConnection connection = Connect(Leader);
        await UntilAsync(() => connection.TrySend(new RaftFrame()));

        connection.TrySend(new RaftFrame()).Should().BeFalse();

        answers.Set();
        await UntilAsync(() => connection.TrySend(new RaftFrame()));
    }

    [Fact]
    public async Task TrySend_LongMessage_ReturnsFalse()
    {
        using HeartbeatConnection connection = Connect(Leader);
        await UntilAsync(() => connection.IsReady);

        connection.TrySend(new RaftFrame { Message = ByteString.CopyFrom(new byte[HeartbeatFormat.MessageBytesMax]) }).Should().BeFalse();
        connection.TrySend(new RaftFrame()).Should().BeTrue();
    }

    [Fact]
    public async Task Start_CallerIsNotAdmitted_ConnectionIsOver()
    {
        using HeartbeatConnection connection = Connect(Follower);

        await UntilAsync(() => connection.IsOver);
        connection.TrySend(new RaftFrame()).Should().BeFalse();
    }

    /// <summary>The follower does not notice that a leader's machine has failed, until that leader is back.</summary>
    [Fact]
    public async Task Start_MemberIsStillConnected_EndsTheEarlierConnection()
    {
        using HeartbeatConnection earlier = Connect(Leader);
        await UntilAsync(() => earlier.IsReady);

        using HeartbeatConnection later = Connect(Leader);
        await UntilAsync(() => later.IsReady);

        await UntilAsync(() => earlier.IsOver);
        later.TrySend(new RaftFrame()).Should().BeTrue();
        await _answer.Task.WaitAsync(Patience);
    }

    [Fact]
    public async Task StopAsync_ConnectionIsOpen_EndsIt()
    {
        using HeartbeatConnection connection = Connect(Leader);
        await UntilAsync(() => connection.IsReady);

        await _server.StopAsync().WaitAsync(Patience);

        await UntilAsync(() => connection.IsOver);
    }

    private HeartbeatConnection Connect(MemberId caller)
    {
        IPEndPoint server = _server.EndPoints.Single();
        HeartbeatConnection connection = new(
            new RpcChannelOptions { Host = server.Address.ToString(), Port = server.Port, Time = new ManualTime() }, caller, Follower,
            answer => _answer.TrySetResult(answer));
        connection.Start();
        return connection;
    }

    private static async Task UntilAsync(Func<bool> condition)
    {
        for (long limit = Environment.TickCount64 + (long)Patience.TotalMilliseconds; !condition(); await Task.Delay(5))
        {
            if (Environment.TickCount64 > limit)
                throw new TimeoutException();
        }
    }
}
