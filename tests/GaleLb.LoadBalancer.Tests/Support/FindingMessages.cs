using GaleLb.LoadBalancer.FindingModel;

namespace GaleLb.LoadBalancer.Tests.Support;

internal static class FindingMessages
{
    public static string[] Texts(this IEnumerable<Finding> findings) => [.. findings.Select(finding => finding.Message)];
}
