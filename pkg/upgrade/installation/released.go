package installation

// released has the results of sumOf for the packaged files of formats 1 to 5, which record none.
var released = []string{
	"kelp-agent.service 0f9b4da7b60b4850f9a13d373dea520c",
	"kelp-agent.service 48501f2cec2e611d7e7f276bad9d78f8",
	"kelp-agent.service de4b3680826e1a1e6b0b0a0245cb7fbf",
	"kelp-killall.sh 3eb7e37654bec5b5f25b1f954f9c05cd",
	"kelp-killall.sh 65f98a35a40ad038545a0f2cbe1983e5",
	"kelp-killall.sh 7f1fd17c7cf20ee40801164dc874863e",
	"kelp-killall.sh e54ae03fe1ce80e8d55a22a6f1135b84",
	"kelp-killall.sh f95bf3eab0a4de6039c7754230fe2d6b",
	"kelp-uninstall.sh 3576b81b40c999ed7e7c2661bdf12376",
	"kelp-uninstall.sh 556226e76a38713c7b26f1695f7ba887",
	"kelp-uninstall.sh 6566ab02bdd1ba19a7979c276a47af46",
	"kelp-uninstall.sh 65d87fd8298adb73d54c82fae5539ced",
	"kelp-uninstall.sh add29949373e7315899199d91b9fdf88",
	"kelp.openrc 3867a9e86e62dc54892f890e64b67f1e",
	"kelp.openrc a9ce8ea09779e46f05495f613c234ea1",
	"kelp.openrc e832681131f6a3537024aef10177d55b",
	"kelp.service 3d66bf53b24f09cd5d54d2f4718355a8",
	"kelp.service 89ac915e9ec0ab0ae02c34abf06026fa",
	"kelp.service e8ff4b07fbfb7c68c54cedc2ab086874",
}
