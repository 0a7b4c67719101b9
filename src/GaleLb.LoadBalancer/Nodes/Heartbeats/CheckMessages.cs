using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.LoadBalancer.Nodes.Heartbeats;

/// <summary>Describes the check of a service to nodes. They get the names of its files, never their content.</summary>
internal static class CheckMessages
{
    public static void AddTo(ServiceConfig service, ServiceCheck check)
    {
        // Only replicas use fallbacks.
        check = check.WithoutFallback();
        if (!check.IsExtended)
        {
            service.Check = Basic(check);
            return;
        }

        service.ExtendedCheck = Extended(check);
        if (Substitute(service, check) is { } substitute)
            service.Check = Basic(substitute);
    }

    /// <summary>
    /// Returns what nodes run that do not know extended checks; null for the default. A server that passes the whole check passes this too.
    /// </summary>
    private static ServiceCheck? Substitute(ServiceConfig service, ServiceCheck check)
    {
        if (check with { Expect = "" } is { IsHttp: true, IsExtended: false } statusOnly)
            return statusOnly;
        bool usesUdp = check.Type == CheckType.Udp || (check.Type == CheckType.Dns && service.Protocol == "udp");
        return usesUdp || check.Port == 0 ? null : new ServiceCheck { Port = check.Port };
    }

    private static CheckConfig Basic(ServiceCheck check) => new()
    {
        Type = check.TypeName,
        Port = check.Port,
        Path = check.Path,
        Host = check.Host,
        Verify = check.Verify,
        StatusFirst = check.StatusFirst,
        StatusLast = check.StatusLast,
        DrainStatus = check.DrainStatus,
        Send = check.Send,
        Expect = check.Expect,
    };

    private static CheckConfig Extended(ServiceCheck check)
    {
        CheckConfig config = Basic(check);
        config.Steps.AddRange(check.Steps.Select(step => new CheckConfig.Types.Step { Kind = step.Key, Text = step.Text }));
        config.Method = check.Method;
        config.Headers.Add(check.Headers.ToDictionary(header => header.Name, header => header.Value, StringComparer.Ordinal));
        (config.Query, config.QueryType, config.User) = (check.Query, check.QueryType, check.User);
        (config.PasswordFile, config.CaFile) = (check.PasswordFile, check.CaFile);
        (config.CertFile, config.KeyFile) = (check.CertFile, check.KeyFile);
        (config.Database, config.Tls, config.SkipsLogin) = (check.Database, check.Tls, !check.Login);
        config.Service = check.Service;
        return config;
    }
}
