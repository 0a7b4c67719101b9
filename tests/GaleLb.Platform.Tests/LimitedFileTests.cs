using System.IO.Pipes;
using Microsoft.Win32.SafeHandles;

namespace GaleLb.Platform.Tests;

public sealed class LimitedFileTests
{
    [Theory]
    [InlineData(4, 4)]
    [InlineData(3, null)]
    public void TryRead_Pipe_IsReadUpToTheLimit(int bytesMax, int? length)
    {
        using AnonymousPipeServerStream pipe = new(PipeDirection.Out);
        using SafePipeHandle readEnd = pipe.ClientSafePipeHandle;
        string path = $"/dev/fd/{pipe.GetClientHandleAsString()}";
        pipe.Write("text"u8);
        pipe.SafePipeHandle.Close();

        (LimitedFile.TryRead(path, bytesMax)?.Length).Should().Be(length);
    }
}
