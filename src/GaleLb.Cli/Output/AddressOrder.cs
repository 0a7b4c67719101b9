using GaleLb.Platform;

namespace GaleLb.Cli.Output;

/// <summary>REST lists replicas by their random ids. galectl shows them by address, with 10.0.0.9 before 10.0.0.10.</summary>
internal static class AddressOrder
{
    public static IEnumerable<T> ByAddress<T>(this IEnumerable<T> replicas, Func<T, string> address) =>
        replicas.OrderBy(address, NaturalOrder.Instance);
}
