using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Addresses;
using GaleLb.Node.Forwarding;

namespace GaleLb.Node.Tests.Forwarding;

/// <summary>Tests with the kernel, in a network namespace that belongs to one thread and is removed with it.</summary>
public sealed partial class LinuxHostNetworkTests
{
    private const int NewNetworkNamespace = 0x40000000;
    private readonly LinuxHostNetwork _host = new(new ManualTime());

    [RootTheory]
    [InlineData("203.0.113.10")]
    [InlineData("2001:db8::10")]
    public void KeepAddress_CanBeBoundAtOnceUntilItIsRemoved(string text) => InNamespace(() =>
    {
        IPAddress address = IPAddress.Parse(text);
        // A namespace without any address has no local routing table and allows binding to every address.
        _host.KeepAddress(IPAddress.Parse("203.0.113.1"), "lo");
        CanBind(address).Should().BeFalse();

        _host.KeepAddress(address, "lo").Should().Be(KeptAddress.Added);
        CanBind(address).Should().BeTrue();
        _host.KeepAddress(address, "lo").Should().Be(KeptAddress.Present);

        _host.RemoveAddress(address, "lo").Should().BeTrue();
        CanBind(address).Should().BeFalse();
        _host.RemoveAddress(address, "lo").Should().BeFalse("it is gone already");
    });

    [RootFact]
    public void KeepAddress_NoSuchDevice_IsNamed() => InNamespace(() =>
        _host.Invoking(h => h.KeepAddress(IPAddress.Parse("203.0.113.10"), "none0"))
            .Should().Throw<HostNetworkException>().WithMessage("*the interface none0 does not exist*"));

    [RootFact]
    public void WriteSetting_ThenRead_IsTheNamespacesOwn() => InNamespace(() =>
    {
        _host.ReadSetting("net/ipv4/conf/all/arp_ignore").Should().Be(0);

        _host.WriteSetting("net/ipv4/conf/all/arp_ignore", 1);

        _host.ReadSetting("net/ipv4/conf/all/arp_ignore").Should().Be(1);
    });

    [RootFact]
    public void ReadSetting_NoSuchPath_IsNamed() => InNamespace(() =>
        _host.Invoking(h => h.ReadSetting("net/ipv4/none")).Should().Throw<HostNetworkException>()
            .WithMessage("/proc/sys/net/ipv4/none: *"));

    [RootFact]
    public void IsLocal_AddressOfALocalRoute_IsTheHostsOwn()
    {
        _host.IsLocal(IPAddress.Parse("127.1.2.3")).Should().BeTrue();
        InNamespace(() => _host.IsLocal(IPAddress.Parse("203.0.113.10")).Should().BeFalse());
    }

    private static bool CanBind(IPAddress address)
    {
        using Socket socket = new(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            socket.Bind(new IPEndPoint(address, 0));
            return true;
        }
        catch (SocketException e) when (e.SocketErrorCode == SocketError.AddressNotAvailable)
        {
            return false;
        }
    }

    private static void InNamespace(Action action)
    {
        Exception? failure = null;
        Thread thread = new(() =>
        {
            try
            {
                Unshare(NewNetworkNamespace).Should().Be(0, "a thread may have a namespace of its own");
                action();
            }
            catch (Exception e)
            {
                failure = e;
            }
        });
        thread.Start();
        thread.Join();
        if (failure is not null)
            throw new InvalidOperationException(failure.Message, failure);
    }

    [LibraryImport("libc", EntryPoint = "unshare", SetLastError = true)]
    private static partial int Unshare(int flags);
}
