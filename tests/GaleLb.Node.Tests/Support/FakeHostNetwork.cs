using System.Net;
using GaleLb.DataPlane.Addresses;
using GaleLb.Node.Forwarding;

namespace GaleLb.Node.Tests.Support;

/// <summary>A host that only records its changes and their order.</summary>
internal sealed class FakeHostNetwork : IHostNetwork
{
    public Dictionary<string, int> Settings { get; } = new(StringComparer.Ordinal)
    {
        ["net/ipv4/conf/all/arp_ignore"] = 0,
        ["net/ipv4/conf/all/arp_announce"] = 0,
    };

    public HashSet<(IPAddress Address, string Device)> Addresses { get; } = [];

    /// <summary>Those of <see cref="Addresses"/> that the host's own configuration has added.</summary>
    public HashSet<(IPAddress Address, string Device)> Permanent { get; } = [];

    public List<string> Steps { get; } = [];

    /// <summary>An address that the kernel refuses to add.</summary>
    public IPAddress? Refused { get; set; }

    /// <summary>Whether the settings are read-only, as in many containers.</summary>
    public bool IsReadOnly { get; set; }

    /// <summary>Called before an address is added.</summary>
    public Action Adding { get; set; } = () => { };

    public KeptAddress KeepAddress(IPAddress address, string device)
    {
        if (Addresses.Contains((address, device)))
            return Permanent.Contains((address, device)) ? KeptAddress.Permanent : KeptAddress.Present;
        Adding();
        if (address.Equals(Refused))
            throw new HostNetworkException($"{address} refused");
        Steps.Add($"add {address} {device}");
        Addresses.Add((address, device));
        return KeptAddress.Added;
    }

    public bool RemoveAddress(IPAddress address, string device)
    {
        if (Permanent.Contains((address, device)))
            return false;
        Steps.Add($"remove {address} {device}");
        return Addresses.Remove((address, device));
    }

    /// <summary>Why routes cannot be read; null if they can.</summary>
    public string? RouteFailure { get; set; }

    public bool IsLocal(IPAddress address) =>
        RouteFailure is null ? Addresses.Contains((address, "lo")) : throw new HostNetworkException(RouteFailure);

    public int ReadSetting(string path) => Settings[path];

    public void WriteSetting(string path, int value)
    {
        if (IsReadOnly)
            throw new HostNetworkException($"/proc/sys/{path}: read-only");
        Steps.Add($"{path.Split('/')[^1]}={value}");
        Settings[path] = value;
    }
}
