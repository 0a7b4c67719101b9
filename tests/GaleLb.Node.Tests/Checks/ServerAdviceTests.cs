using System.Net;
using System.Net.Sockets;
using GaleLb.Configuration.Options;
using GaleLb.Node.Checks;
using GaleLb.Node.Tests.Support;
using GaleLb.Rpc.V1;

namespace GaleLb.Node.Tests.Checks;

public sealed class ServerAdviceTests
{
    private static readonly ServiceConfig Web = new() { Name = "web", Protocol = "tcp", Port = 80, TargetPort = 8080, Forwarding = "l4" };

    private readonly ManualTime _time = new();
    private string _listeners = "";

    [Theory]
    [InlineData("127.0.0.1:8080 [::1]:8080 0.0.0.0:80", true)]
    [InlineData("[::ffff:127.0.0.1]:8080", true)]
    [InlineData("127.0.0.1:8080 10.0.0.1:8080", false)]
    [InlineData("[::]:8080", false)]
    [InlineData("127.0.0.1:80", false)]
    [InlineData("[::ffff:127.0.0.2]:8080", true)]
    public void Find_ServerOnlyOnLoopback_Warns(string listeners, bool warns)
    {
        _listeners = listeners;

        Advice(Web).Find(passes: true).Should().MatchRegex(warns ? @"^the server of web \(.+:8080\) listens only on loopback" : "^$");
    }

    [Fact]
    public void Find_ServerHasMoved_NoticesThatLaterOrWhenTheResultChanges()
    {
        ServerAdvice advice = Advice(Web);
        advice.Find(passes: false).Should().BeEmpty();

        _listeners = "127.0.0.1:8080";
        advice.Find(passes: false).Should().BeEmpty();
        advice.Find(passes: true).Should().NotBeEmpty();

        _listeners = "0.0.0.0:8080";
        _time.Advance(TimeSpan.FromSeconds(30));
        advice.Find(passes: true).Should().BeEmpty();
    }

    [Fact]
    public void Read_SocketsOfThisProcess_AreFound()
    {
        using TcpListener tcp = new(IPAddress.Parse("127.0.0.3"), 0);
        tcp.Start();
        using UdpClient udp = new(new IPEndPoint(IPAddress.Parse("127.0.0.4"), 0));

        Listeners.Read("tcp").Should().Contain((IPEndPoint)tcp.LocalEndpoint);
        Listeners.Read("udp").Should().Contain((IPEndPoint)udp.Client.LocalEndPoint!);
    }

    [Fact]
    public void Find_NodeThatIsReachedByLoopback_DoesNotWarn()
    {
        _listeners = "127.0.0.1:8080";
        ServerAdvice advice = Advice(Web);

        advice.Use([Web], IPAddress.Loopback);

        advice.Find(passes: true).Should().BeEmpty();
    }

    [Fact]
    public void Find_ManyServersOnLoopback_NamesThree()
    {
        _listeners = $"127.0.0.1:{Web.TargetPort}";
        ServerAdvice advice = Advice(Web);

        advice.Use([.. "abcde".Select(name => new ServiceConfig(Web) { Name = $"{name}" })], IPAddress.Parse("10.0.0.1"));

        advice.Find(passes: true).Should().Match("the server of a (*), b (*), c (*) and 2 more listens only on loopback*");
    }

    private ServerAdvice Advice(ServiceConfig service)
    {
        NodeOptions options = TestOptions.Create();
        ServerAdvice advice = new(
            options, _ => _listeners.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(IPEndPoint.Parse), _time);
        advice.Use([service], IPAddress.Parse("10.0.0.1"));
        return advice;
    }
}
