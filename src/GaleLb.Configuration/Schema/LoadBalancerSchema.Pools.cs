using GaleLb.State.Keys;

namespace GaleLb.Configuration.Schema;

internal static partial class LoadBalancerSchema
{
    public static class Pools
    {
        public static readonly ConfigurationSection Section = new ConfigurationSection("pools",
            "Addresses that groups can claim for their services, as gale-kube does (docs/operations/pools.md). The first start of a "
            + "cluster copies the pools into its log. After that, `galectl apply` and a reload change them.")
        { Repeated = true, Change = KeyChange.Api, InDigest = true }.With(PoolKeys.All);
    }
}
