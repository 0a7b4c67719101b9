using System.Diagnostics;

namespace GaleLb.DataPlane.Tests.Support;

/// <summary>Runs e2e/topology/tcx_plugin.py until the namespace is removed.</summary>
internal static class TcxPlugin
{
    public const string Accept = "accept", Next = "next";

    public static Process Start(NetworkNamespace space, string verdict, params string[] interfaces) =>
        space.Start("/usr/bin/python3", ["-BS", Path.Combine(Clang.BpfDirectory, "../e2e/topology/tcx_plugin.py"), verdict, .. interfaces]);

    public static void MoveFirst(Process plugin)
    {
        Shell.Run("sh", "-c", $"kill -USR1 {plugin.Id}");
        plugin.StandardOutput.ReadLine().Should().Be("listening");
    }

    /// <summary>Lets the kernel drop all arriving packets that the plugin has not seen.</summary>
    public static void DropUnseen(NetworkNamespace space) => space.Run("nft", """
        table inet plugin {
            chain arriving { type filter hook prerouting priority -500
                iifname { pub0, priv0 } meta mark != 1 drop
            }
        }
        """);
}
