using System.Globalization;
using System.Net;
using System.Runtime.InteropServices;
using GaleLb.DataPlane.Addresses;
using GaleLb.DataPlane.Native;
using GaleLb.DataPlane.Netlink;

namespace GaleLb.Node.Forwarding;

/// <summary>The network settings of this host through rtnetlink and /proc/sys. Changes need CAP_NET_ADMIN.</summary>
internal sealed partial class LinuxHostNetwork(TimeProvider time) : IHostNetwork
{
    /// <summary>How long service addresses stay after a crash. A restart takes much less, and connections survive it.</summary>
    private static readonly TimeSpan Lifetime = TimeSpan.FromSeconds(30);

    /// <summary>Null before the first use: many nodes need none, and may not open a netlink socket.</summary>
    private TemporaryAddresses? _addresses;

    public KeptAddress KeepAddress(IPAddress address, string device) =>
        Change(device, (all, index) => all.Keep(index, address, time.GetElapsedTime(0)));

    public bool RemoveAddress(IPAddress address, string device) => Change(device, (all, index) => all.Remove(index, address));

    public bool IsLocal(IPAddress address) => Ask(socket => Route.Ask(socket.Request, address).Type == RouteType.Local);

    public int ReadSetting(string path)
    {
        string text = Use(path, file => File.ReadAllText(file).Trim());
        return int.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out int value)
            ? value
            : throw new HostNetworkException($"/proc/sys/{path}: expected a number, found '{text}'");
    }

    public void WriteSetting(string path, int value) => Use(path, file =>
    {
        File.WriteAllText(file, value.ToString(CultureInfo.InvariantCulture));
        return value;
    });

    private static T Ask<T>(Func<NetlinkSocket, T> ask)
    {
        try
        {
            using NetlinkSocket socket = NetlinkSocket.OpenForChanges();
            return ask(socket);
        }
        catch (BpfException e)
        {
            throw new HostNetworkException(e.Message, e);
        }
    }

    private T Change<T>(string device, Func<TemporaryAddresses, int, T> change)
    {
        int index = InterfaceIndex(device);
        if (index == 0)
            throw new HostNetworkException($"forwarding.device: the interface {device} does not exist");
        try
        {
            return change(_addresses ??= new TemporaryAddresses(Lifetime, isHostOnly: true), index);
        }
        catch (BpfException e)
        {
            throw new HostNetworkException($"forwarding.device {device}: {e.Message}", e);
        }
    }

    private static T Use<T>(string path, Func<string, T> action)
    {
        string file = Path.Combine("/proc/sys", path);
        try
        {
            return action(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new HostNetworkException($"{file}: {e.Message}", e);
        }
    }

    // Uses the C library instead of /sys, because it sees the network namespace of the calling thread.
    [LibraryImport("libc", EntryPoint = "if_nametoindex", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int InterfaceIndex(string name);
}
