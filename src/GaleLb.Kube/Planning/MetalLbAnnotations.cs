using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using GaleLb.Kube.Model;
using GaleLb.State.Pools;

namespace GaleLb.Kube.Planning;

/// <summary>The annotations of MetalLB on a Service. As in MetalLB, the newer prefix wins, and an empty value means nothing.</summary>
internal sealed class MetalLbAnnotations
{
    private static readonly string[] Names = [KnownKeys.MetalLbAddresses, KnownKeys.MetalLbPool, KnownKeys.MetalLbSharing];

    public MetalLbAnnotations(Service service, ImmutableArray<AddressFamily> families)
    {
        if (service.Metadata.Annotations.Keys.FirstOrDefault(IsUnknown) is { } unknown)
            Notice = $"The annotation {unknown} has no effect; expected one of {string.Join(", ", Names)}.";
        ShareKey = Find(service, KnownKeys.MetalLbSharing)?.Text;
        if (Find(service, KnownKeys.MetalLbPool) is var (poolKey, pool))
        {
            if (AddressPool.CheckName(pool) is null)
                Pool = pool;
            else
                PoolFault = ServiceAnnotations.Invalid($"The annotation {poolKey}", pool, "the name of a pool");
        }

        if (Find(service, KnownKeys.MetalLbAddresses) is var (key, text))
        {
            (Addresses, string? expected) = ServiceAnnotations.ReadAddresses(text, families);
            if (expected is not null)
                AddressesFault = ServiceAnnotations.Invalid($"The annotation {key}", text, expected);
        }
    }

    public ImmutableArray<IPAddress> Addresses { get; } = [];

    public string? Pool { get; }

    /// <summary>Any text. It permits sharing with Services of all namespaces, and does not demand it.</summary>
    public string? ShareKey { get; }

    /// <summary>Names an unknown annotation. MetalLB ignores it, so it is no fault.</summary>
    public string? Notice { get; }

    private Verdict? AddressesFault { get; }
    private Verdict? PoolFault { get; }

    /// <summary>A wrong pool does not matter for a family that has an address.</summary>
    public Verdict? FaultOf(AddressFamily family) => AddressOf(family) is null ? AddressesFault ?? PoolFault : null;

    public IPAddress? AddressOf(AddressFamily family) => Addresses.FirstOrDefault(address => address.AddressFamily == family);

    private static bool IsUnknown(string key) => KnownKeys.IsOfMetalLb(key) && !Names.Contains(key.Split('/')[1]);

    private static (string Key, string Text)? Find(Service service, string name)
    {
        foreach (string key in (string[])[$"{KnownKeys.MetalLb}/{name}", $"{KnownKeys.FormerMetalLb}/{name}"])
        {
            if (service.Metadata.Annotations.TryGetValue(key, out string? text))
                return text.Length == 0 ? null : (key, text);
        }

        return null;
    }
}
