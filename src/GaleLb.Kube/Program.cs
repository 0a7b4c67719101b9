using GaleLb.Kube.Hosting;

#pragma warning disable RS0030 // The entry point chooses the clock.
return await KubeProgram.RunAsync(args, Console.Out, Console.Error, TimeProvider.System);
