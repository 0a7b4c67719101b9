using System.Net;
using GaleLb.LoadBalancer.Runtime;
using GaleLb.LoadBalancer.Tests.Support;
using GaleLb.Rpc.Security;
using Microsoft.AspNetCore.Connections;

namespace GaleLb.LoadBalancer.Tests.Runtime;

public sealed class ConnectionAdmissionTests
{
    private readonly WorkThread _thread = new("nodes"), _handshakes = new("handshakes");
    private readonly ManualTime _time = new();

    [Theory]
    [InlineData(0, 25)]
    [InlineData(100, 300)]
    [InlineData(900, 100)]
    public async Task Accept_AfterAGroup_PausesLongerWhileWorkWaits(int waitMs, int pauseMs)
    {
        await using IConnectionListener listener = new ConnectionAdmission(_thread, _handshakes, _time).Pace(new Sockets(waiting: 100));
        for (int i = 0; i < 2 * ConnectionAdmission.Group; i++)
            await listener.AcceptAsync();

        ValueTask<ConnectionContext?> next;
        using (new BlockedThread(_thread))
        {
            next = listener.AcceptAsync();
            _time.Advance(TimeSpan.FromMilliseconds(waitMs));
        }
        while (_time.NextDue is null && !next.IsCompleted)
            await Task.Delay(1);

        _time.NextDue.Should().Be(TimeSpan.FromMilliseconds(pauseMs));
        _time.Advance(TimeSpan.FromMilliseconds(pauseMs));
        (await next).Should().NotBeNull();
    }

    [Theory]
    [InlineData(2, 59, 59)]
    [InlineData(2, 60, 0)]
    [InlineData(1, 59, 0)]
    public async Task Lag_LastsWhileConnectionsWait_ForAMinuteAtMost(int waiting, int seconds, int lag)
    {
        ConnectionAdmission admission = new(_thread, _handshakes, _time);
        await using IConnectionListener listener = admission.Pace(new Sockets(waiting));
        _time.Advance(TimeSpan.FromHours(1));
        await listener.AcceptAsync();

        _time.Advance(TimeSpan.FromSeconds(seconds));
        _ = listener.AcceptAsync().AsTask();

        admission.Lag.Should().Be(TimeSpan.FromSeconds(lag));
    }

    [Fact]
    public async Task Accept_WhileHandshakesWait_TakesNoFurtherGroup()
    {
        await using IConnectionListener listener = new ConnectionAdmission(_thread, _handshakes, _time).Pace(new Sockets(waiting: 100));
        await using IConnectionListener unhindered = new ConnectionAdmission(_thread, new("idle"), _time).Pace(new Sockets(waiting: 100));
        for (int i = 0; i < ConnectionAdmission.Group; i++)
        {
            await listener.AcceptAsync();
            await unhindered.AcceptAsync();
        }

        Task<ConnectionContext?> next;
        using (new BlockedThread(_handshakes))
        {
            next = listener.AcceptAsync().AsTask();
            // This one begins later, and takes the same steps.
            await unhindered.AcceptAsync();
            next.IsCompleted.Should().BeFalse();
        }

        (await next).Should().NotBeNull();
    }

    [Fact]
    public async Task Handshake_OfAnAcceptedConnection_BeginsOnItsThreadAndContinuesInThePool()
    {
        await using IConnectionListener listener = new ConnectionAdmission(_thread, _handshakes, _time).Pace(new Sockets(waiting: 1));

        await (await listener.AcceptAsync())!.Features.Get<IHandshakeQueue>()!.RunAsync(async () =>
        {
            Thread.CurrentThread.Name.Should().Be("handshakes");
            await Task.Yield();
            Thread.CurrentThread.IsThreadPoolThread.Should().BeTrue();
        });
    }

    private sealed class Sockets(int waiting) : IConnectionListener
    {
        private int _accepted;

        public EndPoint EndPoint { get; } = new IPEndPoint(IPAddress.Loopback, 0);

        public ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default) =>
            _accepted++ < waiting ? new(new DefaultConnectionContext()) : new(new TaskCompletionSource<ConnectionContext?>().Task);

        public ValueTask UnbindAsync(CancellationToken cancellationToken = default) => ValueTask.CompletedTask;

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
