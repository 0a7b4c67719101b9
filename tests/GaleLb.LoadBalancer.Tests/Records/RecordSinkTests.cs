using System.Net.Sockets;
using GaleLb.LoadBalancer.Records;

namespace GaleLb.LoadBalancer.Tests.Records;

public sealed class RecordSinkTests : IDisposable
{
    private readonly string _path = Path.Combine(Path.GetTempPath(), $"journal-{Guid.NewGuid():N}");
    private readonly Socket _listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);

    public void Dispose() => _listener.Dispose();

    [Fact]
    public void Write_JournalThatStartsLateAndRestarts_GetsAHeaderEachTime()
    {
        using JournalSink sink = new(_path);
        Action write = () => sink.Write("record\n"u8);
        write.Should().Throw<IOException>().WithMessage("* does not exist");
        Listen();

        for (int start = 0; start < 2; start++)
        {
            write();
            ReadAndHangUp().Should().Be("gale-lb-connections\n\n7\n0\n0\n0\n0\nrecord\n");
            write.Should().Throw<IOException>();
        }
    }

    [Fact]
    public void Write_DescriptorWhoseReaderHasGone_Fails()
    {
        Listen();
        using Socket output = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        output.Connect(new UnixDomainSocketEndPoint(_path));
        using DescriptorSink sink = new((int)output.Handle);
        Action write = () => sink.Write("record\n"u8);

        write();

        ReadAndHangUp().Should().Be("record\n");
        write.Should().Throw<IOException>().WithMessage("Broken pipe");
    }

    private void Listen()
    {
        _listener.Bind(new UnixDomainSocketEndPoint(_path));
        _listener.Listen();
    }

    private string ReadAndHangUp()
    {
        using Socket accepted = _listener.Accept();
        using StreamReader reader = new(new NetworkStream(accepted));
        accepted.Shutdown(SocketShutdown.Receive);
        return reader.ReadToEnd();
    }
}
