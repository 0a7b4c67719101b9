using GaleLb.Api;

namespace GaleLb.Kube.Planning;

/// <summary>
/// Limits the lists of nodes of all services together. GaleLB refuses a request as a whole if it has more than 16 MiB of JSON,
/// and one Service with many ports and pods could ask for that.
/// </summary>
internal static class ListBudget
{
    /// <summary>The rest is for weights and the syntax of JSON, for the other fields of the services, and for nodes.</summary>
    public const int Bytes = 7 << 20;

    public static int CostOf(string node) => node.Length + 8;

    public static long CostOf(ServiceRequest service) =>
        (service.Nodes ?? []).Sum(node => CostOf(node.Name!)) + (service.BackupNodes ?? []).Sum(CostOf);

    /// <summary>Returns the highest cost that each Service can have within the budget. So only the largest ones are cut.</summary>
    public static long FindShare(IEnumerable<long> costs)
    {
        long[] ascending = [.. costs.Order()];
        long left = Bytes;
        for (int i = 0; i < ascending.Length; i++)
        {
            long share = left / (ascending.Length - i);
            if (ascending[i] > share)
                return share;
            left -= ascending[i];
        }

        return Bytes;
    }
}
