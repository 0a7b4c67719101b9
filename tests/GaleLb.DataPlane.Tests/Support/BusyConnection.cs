using System.Net.Sockets;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A connection that exchanges a few bytes every few milliseconds, for as long as the test needs it.</summary>
internal sealed class BusyConnection : IDisposable
{
    private readonly TcpClient _connection;
    private readonly Task _exchanging;
    private volatile bool _isEnding;

    public BusyConnection(Lab lab)
    {
        _connection = lab.Open();
        _exchanging = Task.Factory.StartNew(Exchange, CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }

    /// <summary>Ends the exchanges. Throws if one of them has failed, or if a further one does.</summary>
    public void ShouldHaveLasted()
    {
        _isEnding = true;
        _exchanging.Wait();
        Lab.Exchange(_connection);
    }

    public void Dispose()
    {
        _isEnding = true;
        _connection.Dispose();
    }

    private void Exchange()
    {
        for (; !_isEnding; Thread.Sleep(3))
            Lab.Exchange(_connection);
    }
}
