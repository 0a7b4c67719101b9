using GaleLb.State.Formats;
using GaleLb.State.Services;

namespace GaleLb.State.Settings;

/// <summary>Compares settings by all that the log stores. The digest leaves out some keys, such as addresses.</summary>
public static class SettingsEquality
{
    /// <summary>Whether both have the same content, in any order.</summary>
    public static bool IsSameAs(this ClusterSettings one, ClusterSettings other) =>
        ReferenceEquals(one, other) || Encode(one).AsSpan().SequenceEqual(Encode(other));

    /// <summary>Whether a file that has <paramref name="written"/> describes a service. A file has no check that is the default.</summary>
    public static bool Describes(this ServiceDefinition written, ServiceDefinition service) =>
        written.Equals(service) || (service.HealthCheck == ServiceCheck.Default && written.Equals(service with { HealthCheck = null }));

    internal static byte[] Encode(ClusterSettings settings, uint stateVersion = ClusterState.StateVersionMax)
    {
        CanonicalWriter writer = new();
        FieldCodec codec = new(writer, stateVersion);
        codec.Settings(settings with
        {
            Services = [.. settings.Services.OrderBy(service => service.Name, StringComparer.Ordinal)],
            Nodes = [.. settings.Nodes.OrderBy(node => node.Name, StringComparer.Ordinal)],
            Sources = [.. settings.Sources.OrderBy(source => source.Name, StringComparer.Ordinal)],
            Pools = [.. settings.Pools.OrderBy(pool => pool.Name, StringComparer.Ordinal)],
            Floating = [.. settings.Floating.OrderBy(floating => floating.Name, StringComparer.Ordinal)],
        });
        return writer.ToArray();
    }
}
