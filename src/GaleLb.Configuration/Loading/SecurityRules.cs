using GaleLb.Configuration.Schema;

namespace GaleLb.Configuration.Loading;

/// <summary>Checks rules between the keys of <c>[security]</c>, for both programs.</summary>
internal static class SecurityRules
{
    /// <summary>Reports keys of a replica that exclude or need each other.</summary>
    public static void CheckClusterKey(SectionValues security)
    {
        bool hasKey = security.IsGiven(LoadBalancerSchema.Security.ClusterKey), hasCa = security.IsGiven(LoadBalancerSchema.Security.Ca);
        if (hasKey && hasCa)
            security.Error(LoadBalancerSchema.Security.ClusterKey, "is given with ca; expected either the key or your own certificates");
        if (!hasKey && security.IsGiven(LoadBalancerSchema.Security.FormerClusterKey))
            security.Error(LoadBalancerSchema.Security.FormerClusterKey, "is given without cluster_key; expected the new key there");
        if (!hasKey && !hasCa && security.Get(LoadBalancerSchema.Security.AcceptPlain))
            security.Warn(LoadBalancerSchema.Security.AcceptPlain, "has no effect without cluster_key or ca: no call uses TLS");
    }

    /// <summary>Reports an incomplete set of files. Mutual TLS needs all three and would otherwise be off without notice.</summary>
    public static void CheckCertificates(
        SectionValues security, ConfigurationKey ca, ConfigurationKey certificate, ConfigurationKey key)
    {
        ConfigurationKey[] all = [ca, certificate, key];
        ConfigurationKey[] given = [.. all.Where(security.IsGiven)];
        if (given.Length is 0 or 3 || all.Any(security.IsWrong))
        {
            return;
        }

        string missing = string.Join(" and ", all.Except(given).Select(k => k.Name));
        security.Error(given[0], $"is given without {missing}; expected ca, certificate and key together, or none of them");
    }
}
