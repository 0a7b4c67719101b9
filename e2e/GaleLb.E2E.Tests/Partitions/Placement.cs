namespace GaleLb.E2E.Tests.Partitions;

/// <summary>Who leads, and where the addresses are. Each change of it is a move.</summary>
/// <param name="Leader">The leader with the highest term; 0 for none.</param>
/// <param name="Holders">For each service address, its holder or the next hops of the router.</param>
/// <param name="Sources">The holders of the source addresses, in the order of these addresses; 0 for none.</param>
internal sealed record Placement(int Leader, long Term, IReadOnlyList<IReadOnlyList<int>> Holders, IReadOnlyList<int> Sources)
{
    public override string ToString() =>
        $"leader {Leader} in term {Term}, addresses at {string.Join('/', Holders.Select(at => string.Concat(at.DefaultIfEmpty())))}, "
        + $"sources at {string.Concat(Sources)}";
}
