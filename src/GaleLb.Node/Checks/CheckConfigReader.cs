using GaleLb.Rpc.V1;
using GaleLb.State.Services;

namespace GaleLb.Node.Checks;

/// <summary>Reads the check that the cluster has for a service.</summary>
internal static class CheckConfigReader
{
    /// <summary>Returns null for a connection. The substitute applies if the check is of a later release than this program.</summary>
    public static ServiceCheck? Read(ServiceConfig service)
    {
        if (service.HasDefaultUdpCheck)
            return ServiceCheck.DefaultUdp;
        if (service.ExtendedCheck is { } extended && IsSupported(extended))
            return Read(extended);
        return service.Check is { } basic ? Read(basic) : null;
    }

    private static bool IsSupported(CheckConfig check) =>
        ServiceCheck.Types.Any(type => type.Name == check.Type) && check.Steps.All(step => CheckStep.Keys.Contains(step.Kind));

    private static ServiceCheck Read(CheckConfig check) => new()
    {
        Type = ServiceCheck.Types.FirstOrDefault(type => type.Name == check.Type).Value,
        Port = check.Port <= ushort.MaxValue ? (ushort)check.Port : (ushort)0,
        Path = check.Path,
        Host = check.Host,
        Verify = check.Verify,
        StatusFirst = (ushort)check.StatusFirst,
        StatusLast = (ushort)check.StatusLast,
        DrainStatus = (ushort)check.DrainStatus,
        Send = check.Send,
        Expect = check.Expect,
        Steps = [.. check.Steps.Select(step => new CheckStep((CheckStepKind)CheckStep.Keys.IndexOf(step.Kind), step.Text))],
        Method = check.Method.Length > 0 ? check.Method : ServiceCheck.Default.Method,
        Headers = [.. check.Headers.Select(header => new CheckHeader(header.Key, header.Value))],
        Query = check.Query,
        QueryType = check.QueryType > 0 ? (ushort)check.QueryType : ServiceCheck.Default.QueryType,
        User = check.User,
        Database = check.Database,
        Service = check.Service,
        Tls = check.Tls,
        Login = !check.SkipsLogin,
        PasswordFile = check.PasswordFile,
        CaFile = check.CaFile,
        CertFile = check.CertFile,
        KeyFile = check.KeyFile,
    };
}
