using System.Net;

namespace GaleLb.Import;

/// <summary>Makes the interfaces on which VRRP moves service addresses the public ones, and chooses the private one.</summary>
internal static class ImportedInterfaces
{
    /// <summary>The limit of net_interface_public.</summary>
    private const int InterfacesMax = 16;

    public static void Collect(IEnumerable<MovingAddress> addresses, ImportedSetup setup)
    {
        Dictionary<IPAddress, string> placed = [];
        foreach (MovingAddress moving in addresses)
        {
            if (moving.Interface is not (string name, SourceLine at))
                continue;
            if (FindObstacle(name, placed.GetValueOrDefault(moving.Address, name), setup) is { } obstacle)
            {
                setup.Block(at, $"interface {name}: {obstacle}");
                continue;
            }

            placed[moving.Address] = name;
            if (!setup.PublicInterfaces.Contains(name))
                setup.PublicInterfaces.Add(name);
            // The first interface also gets the addresses that are in no subnet.
            if (name != setup.PublicInterfaces[0])
            {
                setup.ToDo(moving.At, $"{moving.Address}: GaleLB finds the interface by its subnets; on a replica without an address in "
                    + $"this one, add a permanent route like ip route add {moving.Subnet?.ToString() ?? "SUBNET"} dev {name}");
            }
        }
    }

    /// <summary>With services or pools, the private interface must lead to the nodes, which that of VRRP need not do.</summary>
    public static string ChoosePrivate(string firstPublic, ImportedSetup setup)
    {
        if (setup.PrivateInterface is not (string name, SourceLine at) || name == firstPublic)
            return firstPublic;
        if (setup.Services.Count + setup.Pools.Count == 0)
            return name;
        setup.ToDo(at, $"interface {name}: net_interface_private is {firstPublic}; check that it leads to the servers, and write the "
            + "replicas' addresses on it into the quorum");
        return firstPublic;
    }

    public static bool IsName(string name) =>
        name.Length <= 15 && name is not ("" or "." or "..") && name.All(c => c is > ' ' and < '\x7F' and not ('/' or ':' or '$'));

    /// <param name="earlier">The interface that an earlier line names for the same address, or else the same one.</param>
    private static string? FindObstacle(string name, string earlier, ImportedSetup setup)
    {
        if (!IsName(name))
            return "expected the name of an interface, such as eth0; set it in the result";
        if (earlier != name)
            return $"GaleLB holds an address on one interface, here {earlier}; use another address";
        return setup.PublicInterfaces.Count == InterfacesMax && !setup.PublicInterfaces.Contains(name)
            ? $"a replica has at most {InterfacesMax} public interfaces; use a second cluster"
            : null;
    }
}
