using System.Reflection;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>Compiles small BPF programs that only the tests need.</summary>
internal static class Clang
{
    public static string BpfDirectory { get; } = Path.Combine(
        typeof(Clang).Assembly.GetCustomAttributes<AssemblyMetadataAttribute>().Single(a => a.Key == "RepositoryRoot").Value!, "bpf");

    public static byte[] Compile(string source)
    {
        string compiler = Shell.Run("sh", Path.Combine(BpfDirectory, "clang.sh")).Trim();
        string headers = $"-I/usr/include/{Shell.Run("uname", "-m").Trim()}-linux-gnu";
        string target = Path.GetTempFileName();
        try
        {
            Shell.Run(compiler, "-O2", "-g", "-target", "bpf", "-mcpu=v3", headers, "-c", source, "-o", target);
            return File.ReadAllBytes(target);
        }
        finally
        {
            File.Delete(target);
        }
    }
}
