using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Executable;

namespace GaleLb.Kube.Hosting;

/// <summary>Runs gale-kube, from its command line to its exit code.</summary>
internal static class KubeProgram
{
    private const string Description = "Serves the Services of type LoadBalancer of one Kubernetes cluster with GaleLB.";

    public static Task<int> RunAsync(IReadOnlyList<string> arguments, TextWriter output, TextWriter errors, TimeProvider time) =>
        new ServiceCommand<KubeOptions>("gale-kube", Description, ConfigurationFile.LoadKube).RunAsync(
            arguments, output, errors, (_, _, _) =>
            {
                new LineLog(errors, time).Write("this build only checks its configuration");
                return Task.FromResult(1);
            });
}
