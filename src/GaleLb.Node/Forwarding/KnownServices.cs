using GaleLb.Rpc.V1;

namespace GaleLb.Node.Forwarding;

/// <summary>Keeps a replica that is behind, as with a failed disk, from taking the addresses of newer services from this host.</summary>
internal sealed class KnownServices
{
    private GetConfigResponse _newest = new();

    /// <summary>Returns the services for which the host is to be configured. The list of a restored cluster counts too.</summary>
    public IReadOnlyCollection<ServiceConfig> Take(GetConfigResponse config)
    {
        if (config.ClusterId == _newest.ClusterId && config.StateIndex > 0 && config.StateIndex < _newest.StateIndex)
            return [.. config.Services.Union(_newest.Services)];
        _newest = config;
        return config.Services;
    }
}
