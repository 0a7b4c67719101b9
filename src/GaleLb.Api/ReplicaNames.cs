using System.Globalization;
using System.Net;
using System.Net.Sockets;

namespace GaleLb.Api;

/// <summary>The names of a replica in requests and commands: its id, its IP:PORT, or its IP if no other member has that.</summary>
public static class ReplicaNames
{
    /// <summary>Returns the member that has a name; null if none has it.</summary>
    /// <param name="refuse">Creates the exception for a name that several members have.</param>
    public static T? Find<T>(
        IEnumerable<T> members, string name, Func<T, (string Id, string Address)> identify, Func<string, Exception> refuse)
        where T : class
    {
        T[] found = [.. members.Where(member => IsNameOf(identify(member), name))];
        if (found.Length <= 1)
            return found.FirstOrDefault();
        string choices = string.Join(", ", found.Select(identify).Select(member => $"{member.Id} at {member.Address}"));
        throw refuse($"the id or the address of a replica expected; \"{name}\" names several: {choices}");
    }

    public static bool IsNameOf((string Id, string Address) member, string name)
    {
        // An id comes first, because .NET also reads a number as an IPv4 address.
        if (ReadId(name) is { } id)
            return id == ReadId(member.Id);
        if (!IPEndPoint.TryParse(name, out IPEndPoint? named) || !IPEndPoint.TryParse(member.Address, out IPEndPoint? own))
            return false;
        return named.Address.Equals(own.Address) && IsInFull(named.Address, name) && HasPort(own, named.Port);
    }

    /// <summary>A slip such as 10.0.2 must not name 10.0.0.2.</summary>
    private static bool IsInFull(IPAddress address, string name) =>
        address.AddressFamily == AddressFamily.InterNetworkV6 || name.Split(':')[0] == address.ToString();

    private static bool HasPort(IPEndPoint own, int port) => port == 0 || port == own.Port;

    private static ulong? ReadId(string text) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id) ? id : null;
}
