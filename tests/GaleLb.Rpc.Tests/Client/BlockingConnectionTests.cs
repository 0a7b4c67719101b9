using System.Net.Sockets;
using System.Security.Authentication;
using GaleLb.Rpc.Client;
using GaleLb.Rpc.Security;
using GaleLb.Rpc.Server;
using GaleLb.Rpc.Tests.Support;

namespace GaleLb.Rpc.Tests.Client;

/// <summary>One port serves gRPC and connections that begin with a zero byte.</summary>
public sealed class BlockingConnectionTests : IDisposable
{
    private readonly Certificates _certificates = new();

    public void Dispose() => _certificates.Dispose();

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Open_PortThatAlsoServesGrpc_TakesBoth(bool mutualTls)
    {
        TlsIdentity? tls = mutualTls ? _certificates.Issue("replica") : null;
        string? subject = null;
        await using RpcServer server = await new Replica().StartAsync(new RpcServerOptions
        {
            EndPoints = [Replica.AnyPort],
            Time = new ManualTime(),
            Tls = tls,
            ServeOther = client =>
            {
                subject = client.Certificate?.Subject;
                return () => client.Stream.CopyTo(client.Stream);
            },
        });

        using (Stream stream = BlockingConnection.Open(OptionsFor(server, tls)))
        {
            stream.Write([0, 2, 3]);
            byte[] answer = new byte[3];
            stream.ReadExactly(answer);
            answer.Should().Equal(0, 2, 3);
        }

        subject.Should().Be(mutualTls ? "CN=replica" : null);
        using RpcChannel channel = Replica.ChannelTo(server, tls);
        (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
    }

    [Fact]
    public async Task Open_ServerOfAnotherAuthority_Throws()
    {
        using Certificates strangers = new();
        await using RpcServer server = await new Replica().StartAsync(
            new RpcServerOptions
            {
                EndPoints = [Replica.AnyPort],
                Tls = strangers.Issue("replica"),
                ServeOther = static _ => null,
                Time = new ManualTime(),
            });

        Action open = () => BlockingConnection.Open(OptionsFor(server, _certificates.Issue("node"))).Dispose();

        open.Should().Throw<AuthenticationException>();
    }

    [Fact]
    public async Task Open_ManyAreOpen_IsDisconnected()
    {
        await using RpcServer server = await new Replica().StartAsync(new RpcServerOptions
        {
            EndPoints = [Replica.AnyPort],
            Time = new ManualTime(),
            ServeOther = client => () => client.Stream.CopyTo(client.Stream),
        });
        List<Stream> open = [];
        int answered = 0;
        for (int i = 0; i < 20; i++)
        {
            open.Add(BlockingConnection.Open(OptionsFor(server, tls: null)));
            answered += IsAnswered(open[^1]) ? 1 : 0;
        }

        answered.Should().Be(16);
        open.ForEach(stream => stream.Dispose());

        bool IsAnswered(Stream stream)
        {
            try
            {
                stream.WriteByte(1);
                return stream.ReadByte() == 1;
            }
            catch (IOException)
            {
                return false;
            }
        }
    }

    /// <summary>The thread that accepts connections must not wait for the first byte of one.</summary>
    [Fact]
    public async Task ServeOther_AnotherClientIsSilent_ServesGrpc()
    {
        await using RpcServer server = await new Replica().StartAsync(
            new RpcServerOptions { EndPoints = [Replica.AnyPort], ServeOther = static _ => null, Time = new ManualTime() });
        using TcpClient silent = new();
        await silent.ConnectAsync(server.EndPoints[0]);

        using RpcChannel channel = Replica.ChannelTo(server, tls: null);
        (await Replica.CallAsync(channel, "abc")).Index.Should().Be(3);
    }

    private static RpcChannelOptions OptionsFor(RpcServer server, TlsIdentity? tls) =>
        new() { Host = "127.0.0.1", Port = server.EndPoints[0].Port, Tls = tls, Time = new ManualTime() };
}
